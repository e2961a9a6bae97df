// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"

	"example.io/coredump/pkg/storage"
)

// fail adds the operation, the key and the kind to err.
func fail(op, key string, err error) error {
	if err == nil {
		return nil
	}
	if source, ok := errors.AsType[storage.SourceError](err); ok {
		return &storage.Error{Op: op, Key: key, Err: source.Err}
	}
	return &storage.Error{Op: op, Key: key, Kind: kind(err), Err: cause(err)}
}

// kind returns the kind of an error of the file system. It returns nil if err already contains a
// kind or comes from a context.
func kind(err error) error {
	is := func(targets ...error) bool {
		for _, t := range targets {
			if errors.Is(err, t) {
				return true
			}
		}
		return false
	}
	switch {
	case is(storage.ErrInvalid, storage.ErrChanged, storage.ErrCorrupt, storage.ErrUnavailable, context.Canceled,
		context.DeadlineExceeded):
		return nil
	case is(syscall.ENAMETOOLONG, syscall.EISDIR, errIsDirectory, errNotDirectory):
		return storage.ErrInvalid
	case is(fs.ErrNotExist, syscall.ENOTDIR):
		return storage.ErrNotFound
	case is(fs.ErrExist):
		return storage.ErrExists
	case is(fs.ErrPermission, syscall.EROFS):
		return storage.ErrDenied
	case is(syscall.ENOSPC, syscall.EDQUOT):
		return storage.ErrFull
	case is(syscall.ESTALE, syscall.EIO, syscall.ETIMEDOUT, syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ENOTCONN,
		syscall.EREMOTEIO, syscall.EMFILE, syscall.ENFILE, syscall.EINTR, syscall.EAGAIN, syscall.ENOMEM):
		return storage.ErrUnavailable
	}
	return nil
}

// cause removes the path and the name of the system call, because the error already contains the
// key.
func cause(err error) error {
	switch e := err.(type) {
	case *fs.PathError:
		return e.Err
	case *os.LinkError:
		return e.Err
	}
	return err
}

var (
	errIsDirectory  = errors.New("the key is a directory, because other keys are below it")
	errNotDirectory = errors.New("a parent of the key is an object, not a directory")
	errAborted      = errors.New("another program removed the unfinished upload")
)
