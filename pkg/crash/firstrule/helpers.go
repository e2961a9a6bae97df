// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package firstrule

import (
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/firstrule/pattern"
	"example.io/coredump/pkg/stacktrace"
)

var (
	accessor = pattern.New(`(^|::|\.)(operator[^\w(].*|(?i:get|at|lookup|unwrap|expect))$`)
	reporter = pattern.New(`^(x(malloc|calloc|realloc|strdup)|` +
		`(?i:must|check|assert|ensure|require|die|fatal|fail|panic|throw|bug))$`)
)

func isHelper(f *v1alpha1.CrashFrame) bool {
	if languageOf(f).withoutClass {
		return false
	}
	name, _ := splitName(f)
	if f.Language == string(stacktrace.Go) {
		_, name = splitPackage(name)
	}
	return accessor.MatchString(name) || reporter.MatchString(name)
}

func splitPackage(name string) (pkg, function string) {
	path := name[:strings.LastIndexByte(name, '/')+1]
	pkg, function, _ = strings.Cut(name[len(path):], ".")
	return path + pkg, function
}
