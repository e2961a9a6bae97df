// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"path/filepath"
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
	s, err := spool.Open(filepath.Join(released.ExtractFile(t, "acaf7be7", "crashes.tar.gz"), "node", ".spool"))
	required.NoError(t, err)
	defer s.Close()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 2, 7, 45, 0, 0, time.UTC))) // sets the fake clock
		ledger, err := OpenLedger(s)
		required.NoError(t, err)
		// OpenLedger replaces a file that it cannot read, so compare with a second copy.
		saved := filepath.Join(released.ExtractFile(t, "acaf7be7", "crashes.tar.gz"), "node", ".spool")
		released.CheckLoaded(t, filepath.Join(saved, "exits.json"), &ledger.state)

		waiting := NewWatcher(endedRuns{}, ledger).restore()
		if len(waiting) != 1 {
			t.Fatalf("restore() = %+v, want the exit of worker", waiting)
		}
		released.CheckLoaded(t, filepath.Join(saved, "exits", fileOf(waiting[0])), waiting[0])
	})
}
