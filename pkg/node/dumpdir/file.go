// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
)

// File is a regular file that is open for reading. It also holds its directory open. Only one
// goroutine uses it at a time. It implements upload.File.
type File struct {
	root   *Root
	path   string
	parent int // descriptor of the directory
	base   string
	file   *os.File
	stat   unix.Stat_t // when the file was opened
	reader io.Reader   // of Read, or nil before its first call
	// held is true if the file can be read after it has lost its name.
	held bool
}

// duplicate returns a held file with its own descriptors, or upload.ErrChanged.
func (f *File) duplicate() (*File, error) {
	other := *f
	other.held = true
	other.reader = nil
	if err := other.unchanged(); err != nil {
		return nil, err
	}
	fd, err := unix.FcntlInt(f.file.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, openError(f.path, err)
	}
	other.file = os.NewFile(uintptr(fd), f.path)
	if other.parent, err = unix.FcntlInt(uintptr(f.parent), unix.F_DUPFD_CLOEXEC, 0); err != nil {
		other.file.Close()
		return nil, openError(f.path, err)
	}
	return &other, nil
}

// Close closes the file and its directory.
func (f *File) Close() error {
	return errors.Join(f.file.Close(), unix.Close(f.parent))
}

// Read reads the next bytes. It ends at the size that the file had when it was opened. There, it
// returns upload.ErrChanged if the file has changed.
func (f *File) Read(p []byte) (int, error) {
	if f.reader == nil {
		f.reader = spool.NewCoreReader(f.file, f.stat.Size)
	}
	n, err := f.reader.Read(p)
	if err == io.EOF {
		err = cmp.Or(f.unchanged(), io.EOF)
	}
	return n, err
}

// ReadAt implements io.ReaderAt. It also reads bytes that were added after the file was opened.
func (f *File) ReadAt(p []byte, off int64) (int, error) { return f.file.ReadAt(p, off) }

// state identifies a version of a file. A process can set the modification time of a file, but not
// its change time.
type state struct {
	dev, ino     uint64
	size         int64
	mtime, ctime unix.Timespec
}

func stateOf(st *unix.Stat_t) state {
	return state{uint64(st.Dev), st.Ino, st.Size, st.Mtim, st.Ctim}
}

func (s state) modified() time.Time { return time.Unix(s.mtime.Unix()) }
func (s state) changed() time.Time  { return time.Unix(s.ctime.Unix()) }

// unchanged returns upload.ErrChanged if the file has changed since it was opened.
func (f *File) unchanged() error {
	var now unix.Stat_t
	if err := unix.Fstat(int(f.file.Fd()), &now); err != nil {
		return &fs.PathError{Op: "stat", Path: f.path, Err: err}
	}
	if f.held && now.Nlink == 0 { // ignore what the removal has changed
		now.Nlink = 1
		now.Ctim = f.stat.Ctim
	}
	if stateOf(&now) != stateOf(&f.stat) || now.Nlink != 1 {
		return upload.ErrChanged
	}
	return nil
}

// Remove removes the file. It returns upload.ErrChanged if the file has changed or was replaced.
func (f *File) Remove() error {
	if err := f.checkName(); err != nil {
		return err
	}
	if err := unix.Unlinkat(f.parent, f.base, 0); err != nil {
		return &fs.PathError{Op: "remove", Path: f.path, Err: err}
	}
	return nil
}

// checkName returns upload.ErrChanged if the file has changed, or if its name now belongs to
// another file.
func (f *File) checkName() error {
	var now unix.Stat_t
	switch err := unix.Fstatat(f.parent, f.base, &now, unix.AT_SYMLINK_NOFOLLOW); {
	case err == unix.ENOENT:
		return upload.ErrChanged
	case err != nil:
		return &fs.PathError{Op: "stat", Path: f.path, Err: err}
	case now.Dev != f.stat.Dev || now.Ino != f.stat.Ino:
		return upload.ErrChanged
	}
	return f.unchanged()
}

func (f *File) String() string { return fmt.Sprintf("%q", f.path) }
