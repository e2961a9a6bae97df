// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// ErrUnsafe is wrapped if other users can access the spool, because they could forge dumps.
var ErrUnsafe = errors.New("must be a directory that only its owner can access")

// errOthersCanWrite is the ErrUnsafe of a directory to which another user can write.
var errOthersCanWrite = fmt.Errorf("%w", ErrUnsafe)

// OpenDir opens a directory in parent. It returns an error that wraps ErrUnsafe for a link or a
// file. The caller closes the directory.
func OpenDir(parent int, name string) (*os.File, error) {
	fd, err := unix.Openat(parent, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	switch err {
	case nil:
		return os.NewFile(uintptr(fd), name), nil
	case unix.ELOOP, unix.ENOTDIR:
		return nil, fmt.Errorf("%w: it is a symbolic link or a file; move it away", ErrUnsafe)
	}
	return nil, err
}

// openPrivate is like OpenDir, but also applies keepPrivate to the directory.
func openPrivate(parent int, name string) (*os.File, error) {
	dir, err := OpenDir(parent, name)
	if err != nil {
		return nil, err
	}
	if err := keepPrivate(dir); err != nil {
		dir.Close()
		return nil, err
	}
	return dir, nil
}

// checkPrivate is like openPrivate, but closes the directory.
func checkPrivate(parent int, name string) error {
	dir, err := openPrivate(parent, name)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return dir.Close()
}

// keepPrivate returns errOthersCanWrite if another user can write to a directory. Otherwise it
// restores the mode 0700.
func keepPrivate(dir *os.File) error {
	var st unix.Stat_t
	switch err := unix.Fstat(int(dir.Fd()), &st); {
	case err != nil:
		return err
	case int(st.Uid) != os.Geteuid() || st.Mode&0o022 != 0:
		return fmt.Errorf("%w: it has owner %d and mode %04o instead of owner %d and mode 0700; move it away",
			errOthersCanWrite, st.Uid, st.Mode&0o7777, os.Geteuid())
	case st.Mode&0o777 != 0o700:
		return dir.Chmod(0o700)
	}
	return nil
}
