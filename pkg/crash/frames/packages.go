// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package frames

import (
	"cmp"

	"example.io/coredump/pkg/stacktrace"
)

// scriptPackage matches the files of an installed package of Node.js or Python, also its addons.
const scriptPackage = `(?:^|.*/)(?:node_modules|usr/(?:share|lib(?:/[^/]+)?)/nodejs|(?:site|dist)-packages)/` +
	`((?:@[^/]+/)?[^/]+?)(?:/|\.[^/]*$)`

// javaPackages matches the packages of common libraries. A frame of Java has no path that would
// show who has written it. A library that is missing here counts as the program.
const javaPackages = `((?:org\.apache|org\.eclipse|com\.google)\.[a-z\d]+|` +
	`org\.(?:springframework|hibernate|slf4j|postgresql|mariadb|sqlite|h2|rocksdb|yaml|json|jboss|glassfish|` +
	`flywaydb|jooq|mybatis|xerial|lwjgl|bouncycastle|codehaus|quartz|redisson|thymeleaf)|` +
	`com\.(?:fasterxml|zaxxer|mysql|mongodb|rabbitmq|amazonaws|azure|squareup|typesafe|datastax)|` +
	`io\.(?:netty|grpc|vertx|quarkus|smallrye|micronaut|micrometer|dropwizard|javalin|ktor|undertow|lettuce|` +
	`reactivex|opentelemetry)|ch\.qos\.logback|software\.amazon|redis\.clients|oracle\.jdbc|` +
	`jakarta|kotlinx?|scala|groovy|clojure|akka|reactor|okhttp3|okio|retrofit2|liquibase|picocli)`

// Package returns the name of the dependency of the innermost frame that has one, or "".
func (s Stack) Package() string {
	for _, f := range s {
		if !f.Is(Packaged) {
			continue
		}
		name := cmp.Or(byModule.packageIn(f.Module), byFile.packageIn(f.File))
		if t := byLanguage[stacktrace.Language(f.Language)]; name == "" && t != nil {
			name = t.packageIn(f.Function)
		}
		if name != "" {
			return name
		}
	}
	return ""
}

// packageIn returns the name that the first matching row with the role Packaged finds, or "".
func (t *table) packageIn(part string) string {
	t.mu.Lock()
	patterns := t.compiled()
	t.mu.Unlock()
	for i, r := range t.rows {
		if r.role&Packaged == 0 || r.last != Current {
			continue
		}
		if m := patterns[i].FindStringSubmatch(part); m != nil {
			return m[1]
		}
	}
	return ""
}
