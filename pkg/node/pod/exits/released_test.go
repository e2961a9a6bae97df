// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// The ledger has crashes of probes, and a run that a probe has ended. The exit that waits follows
// the core of a child process.
func TestLedgerAndWaitingExitOfReleaseAreLoaded(t *testing.T) {
	checkLedgerAndWaitingExits(t, "acaf7be7", time.Date(2027, 1, 2, 7, 45, 0, 0, time.UTC), "worker")
}

// The ledger has six runs with the time of the kubelet's stop. The exit of queue has the memory of
// its pod. The exit of worker has the times of its trace, its probe and the previous kill.
func TestStopsAndPodMemoryOfReleaseAreLoaded(t *testing.T) {
	checkLedgerAndWaitingExits(t, "a62ab79d", time.Date(2027, 1, 4, 1, 40, 0, 0, time.UTC), "queue", "worker")
}

// The ledger has the field bug for the last run of the pod loop.
func TestBugOfReleaseIsLoaded(t *testing.T) {
	checkLedgerAndWaitingExits(t, "1d4bd995", time.Date(2027, 1, 9, 22, 20, 0, 0, time.UTC))
}

// checkLedgerAndWaitingExits loads the files of a release at a time, and compares the result with
// their content. pods are the sorted names of the pods with an exit that waits.
func checkLedgerAndWaitingExits(t *testing.T, release string, at time.Time, pods ...string) {
	t.Helper()
	s, err := spool.Open(filepath.Join(released.ExtractFile(t, release, "crashes.tar.gz"), "node", ".spool"))
	required.NoError(t, err)
	defer s.Close()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(at)) // sets the fake clock
		ledger, err := OpenLedger(s)
		required.NoError(t, err)
		// OpenLedger replaces a file that it cannot read, so compare with a second copy.
		saved := filepath.Join(released.ExtractFile(t, release, "crashes.tar.gz"), "node", ".spool")
		released.CheckLoaded(t, filepath.Join(saved, "exits.json"), &ledger.state)

		var waiting []string
		for _, e := range NewWatcher(endedRuns{}, ledger).restore() {
			waiting = append(waiting, e.Pod)
			released.CheckLoaded(t, filepath.Join(saved, "exits", fileOf(e)), e)
		}
		if slices.Sort(waiting); !slices.Equal(waiting, pods) {
			t.Errorf("restore() returns the exits of %q, want %q", waiting, pods)
		}
	})
}
