// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package fetch

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// private reports whether a file belongs to the caller, has a single name, and is not accessible to
// others.
func private(info fs.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(st.Uid) == os.Geteuid() && st.Nlink == 1 && info.Mode().Perm()&0o077 == 0
}

// lock locks the file until this process closes it or ends. It returns ErrBusy if another process
// has the lock.
func lock(f *os.File) error {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return ErrBusy
	}
	return err
}

// freeBytes returns the free space of a file system for the user. ok is false if it is unknown.
func freeBytes(f *os.File) (n int64, ok bool) {
	var st unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &st); err != nil || st.Bsize <= 0 {
		return 0, false
	}
	return int64(min(uint64(st.Bavail), 1<<62/uint64(st.Bsize))) * int64(st.Bsize), true
}
