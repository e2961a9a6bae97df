// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package dumpdir finds the dumps that other programs write to a directory. A Source watches the
// dump directory of the node, and a Volume an emptyDir of a pod. recognize.go has the formats for
// both. inspect.go selects the files of a Source, and volumefile.go those of a Volume. pods.go
// removes the files of pods that have opted out, and waiting.go the new cores of a loop that fills
// the disk. stray.go handles pods that mount the whole dump directory.
//
// Pods can write to the directory, so its contents are untrusted: names, links, special files, and
// files that change while they are read. All files are opened relative to a descriptor of the
// directory, without following links. Only regular files are read. A file is only moved or removed
// if it is still the one that was checked. Only the modes of directories are changed: the mode of
// the quarantine, and those in repair.go.
package dumpdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/openat"
	"example.io/coredump/pkg/node/spool"
)

// resolve restricts the lookup of all names to the directory: it follows no links and enters no
// other file system. See openat2(2).
const resolve = unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_MAGICLINKS | unix.RESOLVE_NO_XDEV

// Root is the open directory. All names are relative, clean, and separated by "/". Root is safe for
// concurrent use.
type Root struct {
	path       string
	dir        *os.File
	quarantine *os.File
	// leases is true if the file system supports leases. Some file systems refuse all leases, such
	// as NFS without delegations.
	leases bool
}

// OpenRoot opens the directory, which must exist, and creates the quarantine. The caller must close
// the root.
func OpenRoot(name string) (*Root, error) {
	dir, err := os.OpenFile(name, unix.O_DIRECTORY|os.O_RDONLY, 0)
	if err != nil {
		return nil, fmt.Errorf("open the dump directory: %w", err)
	}
	r := &Root{path: filepath.Clean(name), dir: dir}
	if r.quarantine, err = r.openQuarantine(); err != nil {
		dir.Close()
		return nil, err
	}
	r.leases = r.testLeases()
	return r, nil
}

// checkReplaced returns spool.ErrReplaced if another directory is now at the path.
func (r *Root) checkReplaced() error { return spool.CheckReplaced(r.path, r.dir) }

// Close closes the directory and releases its lock.
func (r *Root) Close() error {
	return errors.Join(r.quarantine.Close(), r.dir.Close())
}

// openBelow opens name below the directory parent.
func openBelow(parent int, name string, flags uint64) (int, error) {
	fd, err := openat.Open(parent, name, unix.OpenHow{Flags: flags, Resolve: resolve})
	if err == unix.ENOSYS {
		err = errors.New("the kernel does not support openat2: Linux 5.6 or later is required")
	}
	return fd, err
}

// openDir opens a directory for reading. The caller must close it. Package os needs its name, a
// path, to look up the entries.
func (r *Root) openDir(name string) (*os.File, error) {
	fd, err := openBelow(int(r.dir.Fd()), name, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(fd), openat.Path(fd)), nil
}

// open opens a regular file for reading. It returns an *IgnoredError for links, special files, and
// files with several names, without opening them. It returns fs.ErrNotExist if there is no such
// file. The caller must close the file.
func (r *Root) open(name string) (*File, error) {
	parent, err := openBelow(int(r.dir.Fd()), path.Dir(name), unix.O_PATH|unix.O_DIRECTORY)
	if err != nil {
		return nil, openError(name, err)
	}
	f, err := openIn(parent, name)
	if err != nil {
		unix.Close(parent)
		return nil, err
	}
	f.root = r
	return f, nil
}

// openIn opens the last component of name in its directory parent. The File owns parent.
func openIn(parent int, name string) (*File, error) {
	f := &File{path: name, parent: parent, base: path.Base(name)}
	// O_PATH returns a descriptor of the inode without opening a device or waiting for a FIFO.
	p, err := openBelow(parent, f.base, unix.O_PATH|unix.O_NOFOLLOW)
	if err != nil {
		return nil, openError(name, err)
	}
	defer unix.Close(p)
	if err := unix.Fstat(p, &f.stat); err != nil {
		return nil, openError(name, err)
	}
	if reason := ignoreReason(&f.stat); reason != "" {
		return nil, &IgnoredError{name, reason}
	}
	// Open the same inode for reading, without looking up its name again. Without O_NONBLOCK, the
	// call would wait for the lease of another process.
	fd, err := unix.Open(openat.Path(p), unix.O_RDONLY|unix.O_NONBLOCK|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, openError(name, err)
	}
	f.file = os.NewFile(uintptr(fd), name)
	return f, nil
}

func openError(name string, err error) error {
	switch err {
	case unix.ELOOP: // a component of the path is a link
		return &IgnoredError{name, IgnoredSymlink}
	case unix.EXDEV:
		return &IgnoredError{name, IgnoredMount}
	case unix.ENOTDIR: // a directory was replaced by a file
		err = unix.ENOENT
	}
	return &fs.PathError{Op: "open", Path: name, Err: err}
}
