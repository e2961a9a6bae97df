// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package released

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// Runnable returns the releases of which this run has the programs, the newest first. The test must
// be in a package directly below test.
func Runnable(t testing.TB) (names []string) {
	t.Helper()
	lists := []string{"commits"}
	if os.Getenv("RELEASES") == "all" {
		lists = []string{"older-commits", "commits"}
	}
	for _, list := range lists {
		text, err := os.ReadFile("../../hack/external/release/" + list)
		required.NoError(t, err)
		for line := range strings.Lines(string(text)) {
			name, _, _ := strings.Cut(line, " ")
			names = append(names, name)
		}
	}
	slices.Reverse(names)
	return names
}

// Each runs test as a subtest for each of the releases, which come from Releases or Runnable. It
// leaves out the old releases in except, and fails if none remains.
func Each(t *testing.T, releases, except []string, test func(t *testing.T, release string)) {
	t.Helper()
	remaining := slices.DeleteFunc(slices.Clone(releases), func(name string) bool { return slices.Contains(except, name) })
	if len(remaining) == 0 {
		t.Fatalf("the exceptions %q leave none of the releases %q, want at least one", except, releases)
	}
	for _, release := range remaining {
		t.Run(release, func(t *testing.T) { test(t, release) })
	}
}

// Last returns the name of the last release, which is always runnable.
func Last(t testing.TB) string {
	t.Helper()
	return Runnable(t)[0]
}

// Programs returns the directory with the programs of a release, and with its Helm chart in
// "chart". It skips the test if the release is not runnable. If it is not built, see
// required.Missing.
func Programs(t testing.TB, release string) string {
	t.Helper()
	if !slices.Contains(Runnable(t), release) {
		t.Skipf("NOT TESTED: the programs of %s run only with make test-integration RELEASES=all", release)
	}
	dir := os.Getenv("COREDUMP_RELEASE_BIN")
	if dir == "" {
		required.Missing(t, "COREDUMP_RELEASE_BIN is not set: hack/build-tools.sh release")
	}
	return filepath.Join(dir, release)
}
