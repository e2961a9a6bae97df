// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// The node handler is down during the crash. The next one is the current one or, as after a
// rollback, that of the last release.
func TestHardLimitOfZeroAppliesToAWaitingCore(t *testing.T) {
	allowCores(t)
	const want = "Missing ulimit"
	for _, name := range []string{"current", "release"} {
		t.Run(name, func(t *testing.T) {
			r := newRecording(t, "ulimit-"+name)
			r.start(t, shared.store.URL()).Kill()
			r.crash(t, "checkout", simulated{forbidsCores: true})
			if name != "current" {
				r.bin = released.Programs(t)
			}
			r.drainedEntries(t, r.start(t, shared.store.URL()))
			const states = "jsonpath={range .items[*]}{.status.core.state} {.status.core.reason}{end}"
			if got := shared.admin(t, "get", "podcrashes", "-n", r.namespace, "-o", states); got != want {
				t.Errorf("the record has the core %q, want %q", got, want)
			}
		})
	}
}

// allowCores removes the hard limit for cores that node handlers inherit from the tests.
func allowCores(t *testing.T) {
	t.Helper()
	if unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{Max: unix.RLIM_INFINITY}) != nil { // sudo sets it to 0
		required.Missing(t, "the node handler needs a hard limit for cores above 0")
	}
}
