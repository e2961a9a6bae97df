// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"fmt"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// The node handler is down during the crash. The next one is the current one or, as after a
// rollback, that of the last release.
func TestHardLimitOfZeroAppliesToAWaitingCore(t *testing.T) {
	allowCores(t, smallLimit)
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
			if got := r.coreStates(t); got != want {
				t.Errorf("the record has the core %q, want %q", got, want)
			}
		})
	}
}

// The node handler inherits the soft limit of the test, as it does that of the container runtime.
func TestLoweredSoftLimitCountsUnlessTheNodeHandlerHasIt(t *testing.T) {
	required.Programs(t, "gcc")
	for soft, want := range map[uint64]string{smallLimit: "Missing ulimit", 0: "Stored "} {
		allowCores(t, soft)
		r := newRecording(t, fmt.Sprint("soft-limit-", soft))
		r.start(t, shared.store.URL()).Kill()
		r.crash(t, "checkout", simulated{deathTest: true, lowersCores: true})
		r.drainedEntries(t, r.start(t, shared.store.URL()))
		if got := r.coreStates(t); got != want {
			t.Errorf("with the soft limit %d of the node handler, the record has the core %q, want %q", soft, got, want)
		}
	}
}

// coreStates returns the state and the reason of the core of each record.
func (r *recording) coreStates(t *testing.T) string {
	t.Helper()
	const states = "jsonpath={range .items[*]}{.status.core.state} {.status.core.reason}{end}"
	return shared.admin(t, "get", "podcrashes", "-n", r.namespace, "-o", states)
}

// smallLimit is a limit for cores above 0, but too low for the kernel to write a file.
const smallLimit = 1024

// allowCores sets the soft limit for cores that node handlers inherit from the tests, and removes
// the hard limit.
func allowCores(t *testing.T, soft uint64) {
	t.Helper()
	if unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{Cur: soft, Max: unix.RLIM_INFINITY}) != nil { // sudo sets it to 0
		required.Missing(t, "the node handler needs a hard limit for cores above 0")
	}
}
