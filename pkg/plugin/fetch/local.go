// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// lockSuffix is the suffix of the file that Directory locks.
const lockSuffix = ".lock"

// rename is a variable, so that tests can kill the process between two calls.
var rename = (*os.Root).Rename

// Create creates a file in dir that only the owner can read, and lets write fill it. The file gets
// its name only when it is complete. Create returns ErrExists instead of replacing a file, and
// ErrBusy if another process creates it.
func Create(dir *os.Root, name string, write func(*os.File) error) error {
	part := name + partSuffix
	f, err := openLocked(dir, part)
	if err != nil {
		return err
	}
	defer f.Close()
	if err = f.Truncate(0); err == nil {
		err = errors.Join(write(f), f.Sync())
	}
	if err == nil {
		err = publish(dir, part, name)
	}
	if err != nil {
		_ = dir.Remove(part)
	}
	return localError(err)
}

// Directory creates a directory in dir that only the owner can access, lets fill write its files,
// and then renames it to name. It replaces a directory with that name, but returns ErrExists for
// any other file, and ErrBusy if another process builds the directory.
//
// After a kill, the name is missing or has the complete old or new directory. The next call removes
// the remaining <name>.part and <name>.lock.
func Directory(dir *os.Root, name string, fill func(*os.Root) error) error {
	lock, err := openLocked(dir, name+lockSuffix)
	if err != nil {
		return err
	}
	defer lock.Close()
	work := name + partSuffix
	err = build(dir, work, name, fill)
	return localError(errors.Join(err, dir.RemoveAll(work), dir.Remove(name+lockSuffix)))
}

// build fills a new directory below work, moves the old one there, and renames the new one.
func build(dir *os.Root, work, name string, fill func(*os.Root) error) error {
	if info, err := dir.Lstat(name); err == nil && !info.IsDir() {
		return fmt.Errorf("%w: %s", ErrExists, name)
	}
	if err := dir.RemoveAll(work); err != nil {
		return err
	}
	next := filepath.Join(work, "new")
	for _, path := range []string{work, next} { // unlike MkdirAll, this refuses the directory of another user
		if err := dir.Mkdir(path, 0o700); err != nil {
			return err
		}
	}
	root, err := dir.OpenRoot(next)
	if err != nil {
		return err
	}
	if err := errors.Join(fill(root), root.Close()); err != nil {
		return err
	}
	if err := rename(dir, name, filepath.Join(work, "old")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return rename(dir, next, name)
}
