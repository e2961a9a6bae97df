// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package selfcheck checks that the kernel can run corepipe, and that corepipe can write to the
// spool. A security policy such as SELinux can prevent both, without an error that the node handler
// could read.
//
// The node handler lets a small child process crash; see Test. corepipe recognizes the child with
// IsTest, and reports success with Pass instead of capturing a dump.
//
// The test follows each change of core_pattern and each error of corepipe, and creates no dump,
// Event or metric. After six failures in a row, the node handler restores the original
// core_pattern.
package selfcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture"
)

const (
	// comm is the name of the thread that crashes. Only for processes with this name, corepipe
	// looks for the standard input.
	comm = "coredump-test"
	// resultFile is a file in the spool that Pass creates.
	resultFile = "crash-test"
	// passed is the content of capture.TestFile after Pass has written to the spool.
	passed = "passed"
)

// IsTest reports whether a crashed process is the child of a Test. dir is the directory of
// corepipe, name is the name of the crashed thread, and thread a descriptor of its directory in
// /proc.
//
// The standard input of the child is capture.TestFile in dir. Only root can open that file, so
// other processes cannot hide a crash with it.
func IsTest(dir, name string, thread int) bool {
	if !HasNameOfTest(name) {
		return false
	}
	// A tenant can choose the name. Without AT_STATX_DONT_SYNC, its file system could block
	// corepipe.
	const flags = unix.AT_STATX_DONT_SYNC
	var want, got unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, filepath.Join(dir, capture.TestFile), flags|unix.AT_SYMLINK_NOFOLLOW, unix.STATX_INO, &want) == nil &&
		unix.Statx(thread, "fd/0", flags, unix.STATX_INO, &got) == nil &&
		want.Ino == got.Ino && want.Dev_major == got.Dev_major && want.Dev_minor == got.Dev_minor
}

// HasNameOfTest reports whether a crashed thread has the name of a test, which each tenant can
// choose. Nothing else is known about a killed process, because it has no standard input.
func HasNameOfTest(name string) bool { return name == comm }

// Pass writes to the spool, and reports the result to the Test. dir is the directory of corepipe.
//
// It uses files in both directories. A policy may allow only the spool. If the file system of the
// spool was mounted after the start of the node handler, that sees only the other directory.
func Pass(dir, spool string) error {
	err := os.WriteFile(filepath.Join(spool, resultFile), nil, 0o600)
	result := passed
	if err != nil && !errors.Is(err, unix.ENOSPC) && !errors.Is(err, unix.EDQUOT) {
		result = err.Error()
	}
	f, openErr := os.OpenFile(filepath.Join(dir, capture.TestFile), os.O_WRONLY|os.O_TRUNC, 0)
	if openErr != nil {
		return errors.Join(err, openErr)
	}
	_, writeErr := f.WriteString(result)
	return errors.Join(err, writeErr, f.Close())
}

// prepare removes the results of earlier tests. It returns the standard input for the child. The
// file always stays the same, so that corepipe also recognizes the child of a node handler that was
// killed.
func (t *Test) prepare() (*os.File, error) {
	if err := os.Remove(filepath.Join(t.Spool, resultFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(t.Dir, capture.TestFile), os.O_RDWR|os.O_CREATE|os.O_TRUNC|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if _, err := f.WriteString("started"); err != nil { // fails if the disk is full
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// result returns nil if corepipe has called Pass and could write to the spool.
func (t *Test) result() error {
	const policy = "a security policy of the node, such as SELinux, may forbid it"
	if _, err := os.Lstat(filepath.Join(t.Spool, resultFile)); err == nil {
		return nil
	}
	b, err := os.ReadFile(filepath.Join(t.Dir, capture.TestFile))
	switch {
	case err != nil:
		return err
	case string(b) == passed:
		return nil
	case string(b) == "started":
		return fmt.Errorf("%w: it cannot write any file; "+policy, ErrFailed)
	}
	return fmt.Errorf("%w: %.200s; "+policy, ErrFailed, b)
}
