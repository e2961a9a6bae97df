// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package frames

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// scriptPackage matches the files of an installed package of Node.js or Python, also its addons.
const scriptPackage = `(?:^|.*/)(?:node_modules|usr/(?:share|lib(?:/[^/]+)?)/nodejs|(?:site|dist)-packages)/` +
	`((?:@[^/]+/)?[^/]+?)(?:/|\.[^/]*$)`

// javaPackages matches the packages of common libraries. A frame of Java has no path that would
// show who has written it. For other libraries, see markOtherDomain.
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
			name = cmp.Or(t.packageIn(f.Function), f.domain())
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

// domainName matches the reversed domain with which a package of Java begins by convention.
var domainName = regexp.MustCompile(`^(com|org|net|io|dev|edu)\.[a-z\d]+`)

// domain returns the domain of a method of Java, or "".
func (f Frame) domain() string {
	if f.Language != string(stacktrace.Java) {
		return ""
	}
	return domainName.FindString(f.Function)
}

// markOtherDomain finds a library of Java with native functions that is not in javaPackages: the
// code of one domain calls it directly, all the way from main. Without native functions, or if
// reflection or a third domain is involved, main can be that of a framework which runs the user's
// code.
func (s Stack) markOtherDomain() {
	main := len(s) - 1
	for main >= 0 && !s[main].Is(Script) {
		main--
	}
	if main < 0 || !strings.HasSuffix(s[main].Function, ".main") || s[main].Is(Library|Dependency) {
		return
	}
	own := s[main].domain()
	user := main
	for user > 0 && s[user-1].domain() == own && s[user-1].Omitted == 0 {
		user--
	}
	first := slices.IndexFunc(s[:user], func(f Frame) bool { return f.Is(Script) && !f.Is(Library) })
	native := func(f Frame) bool { return !f.Is(Script) && !f.Is(Library) }
	if own == "" || first < 0 || !slices.ContainsFunc(s[:first], native) {
		return
	}
	other := s[first].domain()
	differs := func(f Frame) bool { return f.domain() != other || f.Omitted > 0 }
	if other == "" || slices.ContainsFunc(s[first:user], differs) {
		return
	}
	for i := range user {
		if !s[i].Is(Library | Claimed) {
			s[i].roles |= Dependency | Packaged
		}
	}
}
