// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

func TestW16_LeaseDoesNotBlockOpen(t *testing.T) {
	r, dir := openRoot(t)
	name := filepath.Join(dir, "core.1")
	write(t, name, core(1000))
	holder, err := os.OpenFile(name, os.O_RDWR, 0)
	must(t, err)
	defer holder.Close()
	if _, err := unix.FcntlInt(holder.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		required.Missing(t, "no leases on this file system: "+err.Error())
	}
	// Without O_NONBLOCK, open would block for fs.lease-break-time (45 s).
	if _, err := r.open("core.1"); !errors.Is(err, unix.EWOULDBLOCK) {
		t.Errorf("Open = %v, want EWOULDBLOCK", err)
	}
}

func TestWritersAreDetected(t *testing.T) {
	dir := required.SmallMemoryDir(t) // in a container, t.TempDir is on overlayfs
	r, err := OpenRoot(dir)
	must(t, err)
	defer r.Close()
	name := filepath.Join(dir, "core")
	w, err := os.Create(name)
	must(t, err)
	f, err := r.open("core")
	must(t, err)
	defer f.Close()
	if !r.leases {
		required.Missing(t, "no leases on this file system")
	}
	if f.hasWriter() != writerOpen {
		t.Error("an open descriptor is not detected")
	}
	r.leases = false // like a file system that refuses all leases
	if f.hasWriter() != writerUnknown {
		t.Error("detected a writer on a file system without leases")
	}
	r.leases = true
	must(t, w.Truncate(4096))
	m, err := unix.Mmap(int(w.Fd()), 0, 4096, unix.PROT_WRITE, unix.MAP_SHARED)
	must(t, err)
	must(t, w.Close())
	if f.hasWriter() != writerOpen {
		t.Error("a writable mapping is not detected")
	}
	must(t, unix.Munmap(m))
	if f.hasWriter() != writerNone {
		t.Error("detected a writer after it has closed the file")
	}
	again, err := os.OpenFile(name, os.O_WRONLY, 0)
	must(t, err) // the lease has been released
	must(t, again.Close())
}

func TestInterruptedLeaseTestIsCleanedUp(t *testing.T) {
	dir := t.TempDir()
	aside := filepath.Join(dir, ".aside")
	must(t, os.Mkdir(aside, 0o700))
	must(t, os.WriteFile(filepath.Join(aside, "lease-test"), nil, 0o600))
	r, err := OpenRoot(dir)
	must(t, err)
	defer r.Close()
	if left, err := os.ReadDir(aside); err != nil || len(left) != 0 {
		t.Errorf("left %v, %v", left, err)
	}
}
