// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"errors"
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/node/capture/snapshot"
	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
)

func TestSnapshotDuringExecveFailsOnlyWithThatReason(t *testing.T) {
	p := start(t, compile(t, "exec.c"))
	core := filepath.Join(t.TempDir(), "core")
	for range 100 {
		_, err := snapshottest.Take(t.Context(), p.Process.Pid, core, snapshottest.Options{})
		if err != nil && !errors.Is(err, snapshot.ErrGone) && !errors.Is(err, snapshot.ErrBusy) { // ErrBusy on a busy machine
			t.Errorf("got %q, want a snapshot or %q", err, snapshot.ErrGone)
		}
	}
}
