// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stacktrace_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/test/required"
)

// A missing package would be blamed for the bugs of its callers, which then share one group.
func TestGoLibraryHasAllPackagesOfTheCompiler(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "std").Output()
	required.NoError(t, err)
	packages := strings.Fields(string(out))
	if len(packages) < 100 {
		t.Fatalf("go list std prints %q, want the standard library", packages)
	}
	library := regexp.MustCompile(stacktrace.GoLibrary)
	for _, name := range packages {
		if !library.MatchString(name + ".New") {
			t.Errorf("GoLibrary does not match %s.New, want all packages of go list std", name)
		}
	}
	for _, function := range []string{"github.com/google/uuid.MustParse", "go.etcd.io/bbolt.Open", "uuidgen.New", "main.main"} {
		if library.MatchString(function) {
			t.Errorf("GoLibrary matches %s, want only the standard library", function)
		}
	}
}
