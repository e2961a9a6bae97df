// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

// The first record also creates the directory of the records.
func TestFirstRecordOfANewSpoolWaitsForFreeSpace(t *testing.T) {
	required.Root(t, "needs root to mount a file system")
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "nr_inodes=64"); err != nil {
		required.Missing(t, "mounting requires root: "+err.Error())
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	s, err := spool.Open(filepath.Join(dir, "spool"))
	must(t, err)
	defer s.Close()
	f := newFixture(t)
	f.spool = s
	e, c := f.crashed(t, "parse", spool.ReasonRepeated)
	others := filepath.Join(dir, "others")
	for i := 0; err == nil; i++ {
		err = os.MkdirAll(filepath.Join(others, fmt.Sprint(i)), 0o700)
	}

	f.restart(t)
	if err := f.Add(t.Context(), e, c); !errors.Is(err, unix.ENOSPC) || f.ready(t) != 1 {
		t.Fatalf("Add on a full disk = %v and leaves %d entries, want ENOSPC and 1", err, f.ready(t))
	}
	must(t, os.RemoveAll(others))
	must(t, f.Add(t.Context(), e, c))
	must(t, f.Finish(t.Context()))
	f.checkCount(t)
}
