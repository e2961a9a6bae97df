// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// openPrivate opens a file for reading and writing, and creates it if necessary. An existing file
// must be a regular file that only the caller can access, because others may be able to write to
// the directory.
func openPrivate(dir *os.Root, name string) (*os.File, error) {
	f, err := dir.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if !errors.Is(err, fs.ErrExist) {
		return f, err
	}
	before, err := dir.Lstat(name)
	if err != nil {
		return nil, err
	}
	if !before.Mode().IsRegular() || !private(before) {
		return nil, fmt.Errorf("%s is not a regular file that only you can access; rename it, or use another directory", name)
	}
	if f, err = dir.OpenFile(name, os.O_RDWR, 0); err != nil {
		return nil, err
	}
	after, err := f.Stat()
	if err == nil && !os.SameFile(before, after) {
		err = fmt.Errorf("%s was replaced by another file", name)
	}
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// openLocked opens a private file that no other process has locked, and locks it.
func openLocked(dir *os.Root, name string) (*os.File, error) {
	for {
		f, err := openPrivate(dir, name)
		if err != nil {
			return nil, err
		}
		if err := lock(f); err != nil {
			_ = f.Close()
			return nil, err
		}
		opened, err := f.Stat()
		current, err2 := dir.Lstat(name)
		if err == nil && err2 == nil && os.SameFile(opened, current) {
			return f, nil
		}
		_ = f.Close() // the previous owner of the lock has removed the file
	}
}

// publish renames a finished file. It never replaces another file. If it is interrupted, the file
// has the old name, the new one, or both.
func publish(dir *os.Root, from, to string) error {
	err := dir.Link(from, to)
	if err == nil {
		return dir.Remove(from)
	}
	if !errors.Is(err, fs.ErrExist) { // the file system does not support links
		var f *os.File
		if f, err = dir.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			_ = f.Close()
			if err = dir.Rename(from, to); err != nil {
				_ = dir.Remove(to)
			}
			return err
		}
	}
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w: %s", ErrExists, to)
	}
	return err
}
