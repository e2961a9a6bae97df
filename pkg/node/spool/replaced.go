// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// ErrReplaced is returned when an open directory is no longer at its path. It was removed or
// renamed, or another file system was mounted over it. New files at the path then do not appear in
// the open directory.
var ErrReplaced = errors.New("directory was removed or replaced while it was in use")

// CheckReplaced returns ErrReplaced if the open directory dir is no longer at path. It returns nil
// if that cannot be determined.
func CheckReplaced(path string, dir *os.File) error {
	held, err := dir.Stat()
	var now os.FileInfo
	if err == nil {
		now, err = os.Stat(path)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, unix.ENOTDIR), errors.Is(err, unix.ESTALE):
		return fmt.Errorf("%w: %w", ErrReplaced, err)
	case err != nil:
		return nil
	}
	// A container keeps its bind mount of a directory that was removed on the host. Only the number
	// of links then changes to 0.
	if sys, ok := now.Sys().(*syscall.Stat_t); !os.SameFile(held, now) || ok && sys.Nlink == 0 {
		return fmt.Errorf("%s: %w", path, ErrReplaced)
	}
	return nil
}

// CheckReplaced returns ErrReplaced if the open spool is no longer at its path, or if Open would
// replace or refuse it. Like Open, it restores the mode of directories that others can only read.
func (s *Spool) CheckReplaced() error {
	err := checkPrivate(unix.AT_FDCWD, s.path)
	for _, name := range allDirs {
		err = errors.Join(err, checkPrivate(int(s.dir.Fd()), name))
	}
	if errors.Is(err, ErrUnsafe) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: %w", ErrReplaced, err)
	}
	return CheckReplaced(s.ReadyPath(), s.ready)
}

// CheckWritable returns an error if no entry can be created because the file system is read-only,
// as after a failure of the disk, or because the directory is immutable. It writes nothing.
func (s *Spool) CheckWritable() error {
	if err := unix.Access(descriptorPath(s.dir)+"/"+incomingDir, unix.W_OK); err == unix.EROFS || err == unix.EPERM {
		return fmt.Errorf("write to the directory for dumps %s: %w", s.path, err)
	}
	return nil
}
