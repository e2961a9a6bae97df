// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package required

import (
	"os"
	"testing"
)

// quick reports whether this is a quick run: plain "go test" or "make test". It needs only Go, and
// does not change the machine, even as root. All other targets of make set COREDUMP_ALL_TESTS.
func quick() bool {
	return os.Getenv("COREDUMP_ALL_TESTS") == ""
}

// Quick reports whether this is a quick run, in which the test does less. It then logs
// "NOT TESTED", so that "make test-ci" also runs the whole test.
func Quick(t testing.TB) bool {
	t.Helper()
	if quick() {
		t.Log("NOT TESTED: a quick run leaves out a part; make test-unit runs the whole test")
	}
	return quick()
}

// NotQuick skips a test in a quick run, for the given reason.
func NotQuick(t testing.TB, why string) {
	t.Helper()
	if quick() {
		t.Skipf("NOT TESTED: %s; make test-unit runs this test", why)
	}
}

// Missing skips a test that cannot run, for the given reason. CI must not pass without a selected
// test, so with CI=true the test fails instead, unless the run is quick.
func Missing(t testing.TB, why string) {
	t.Helper()
	NotQuick(t, why)
	if os.Getenv("CI") == "true" {
		t.Fatal("NOT TESTED:", why)
	}
	t.Skip("NOT TESTED:", why)
}

// Root skips a test in a quick run, or without root; see Missing. Each test calls it before it uses
// a right of root.
func Root(t testing.TB, why string) {
	t.Helper()
	if quick() || os.Geteuid() != 0 {
		Missing(t, why)
	}
}

// IsRoot reports whether the test runs as root. If not, it logs part as "NOT TESTED", so that
// "make test-ci" repeats the test as root.
func IsRoot(t testing.TB, part string) bool {
	t.Helper()
	root := os.Geteuid() == 0
	if !root {
		t.Log("NOT TESTED without root:", part)
	}
	return root
}

// NoRaceDetector skips a test under the race detector. It is for a test outside cmd and pkg/node
// that is not quick, and that starts no goroutine of its package.
func NoRaceDetector(t testing.TB) {
	t.Helper()
	if RaceDetector {
		t.Skip("starts no goroutine of its package; make test-unit runs this test")
	}
}
