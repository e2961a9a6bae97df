// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

func TestLedgerHasTheMessageOfAnExitOnlyWithStoredLogs(t *testing.T) {
	for _, logs := range []bool{false, true} {
		s, err := spool.Open(filepath.Join(required.MemoryDir(t), "spool"))
		required.NoError(t, err)
		t.Cleanup(func() { s.Close() })
		ledger, err := OpenLedger(s)
		required.NoError(t, err)
		w := NewWatcher(endedRuns{}, ledger)
		w.KeepsText = logs
		e := &Exit{}
		e.ContainerID = "c1"
		w.NoteVerdict(e, podexit.Verdict{Message: "wrong password hunter2"})
		required.NoError(t, ledger.finish(e.ContainerID, 0))
		saved, err := os.ReadFile(filepath.Join(s.Path(), "exits.json"))
		required.NoError(t, err)
		if strings.Contains(string(saved), "hunter2") != logs {
			t.Errorf("with stored logs %t, the disk has %s; want the message only with stored logs", logs, saved)
		}
	}
}
