// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package file is the storage driver for a directory of a mounted file system, such as NFS, CephFS
// or a local disk. An object is a file, and its key is the path. Several processes on several
// machines can use the directory at the same time. Each write is atomic, because it ends with
// rename(2) or link(2).
//
// If several writers create the same object, the file system decides which one succeeds. A local
// file system and CephFS show changes of others immediately. An NFS client can show a directory as
// it was up to acdirmax (60 s) ago; see nfs(5).
//
// The driver never accesses files outside of the directory (os.Root), and only regular files are
// objects. If the server of the file system does not respond, calls block until it does, or as long
// as the mount options say. Only Ping returns when its context ends.
package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"example.io/coredump/pkg/storage"
)

// Options of the driver.
type Options struct {
	// Verify makes Put read the file again after fsync(2) and compare checksums. It first drops the
	// pages from the page cache if the file system supports it. Without Verify, Put only relies on
	// the success of fsync and close, and on the size.
	Verify bool
}

// uploadsDir contains the unfinished uploads. It is on the same file system as the objects, as
// rename requires.
const uploadsDir = ".coredump-uploads"

// foreign contains the names in the top directory that belong to the file system or this driver.
var foreign = map[string]bool{uploadsDir: true, "lost+found": true, ".snapshot": true, ".snap": true}

// Bucket is a directory. It is safe for concurrent use.
type Bucket struct {
	root *os.Root
	opts Options
	// dirMode and fileMode are the permissions of new directories and files, independent of the
	// umask. They are those of the owner and the group for the top directory. Others have no
	// access, because a core contains all secrets of a process.
	dirMode, fileMode fs.FileMode
	// pinging is a semaphore, so that only one Ping at a time waits for the file system.
	pinging chan struct{}
	// fsync writes a file or a directory to the disk. Tests replace it.
	fsync func(*os.File) error
}

var _ storage.Bucket = &Bucket{}

// Open opens the directory. It must exist, because a missing directory usually means that the file
// system is not mounted. Open does not detect a file system that is mounted over the directory
// later.
func Open(dir string, opts Options) (*Bucket, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, &storage.Error{Op: "open directory", Key: dir, Kind: kind(err), Err: cause(err)}
	}
	info, err := root.Stat(".")
	if err != nil {
		return nil, &storage.Error{Op: "open directory", Key: dir, Kind: kind(err), Err: cause(err)}
	}
	return &Bucket{
		root: root, opts: opts,
		dirMode:  info.Mode()&(fs.ModeSetgid|0o070) | 0o700,
		fileMode: info.Mode()&0o060 | 0o600,
		pinging:  make(chan struct{}, 1),
		fsync:    (*os.File).Sync,
	}, nil
}

// checkKey returns ErrInvalid for a key that this driver does not support.
func checkKey(key string) error {
	if err := storage.CheckKey(key); err != nil {
		return err
	}
	if top, _, _ := strings.Cut(key, "/"); foreign[top] {
		return fmt.Errorf("%w key %.80q: %q is reserved", storage.ErrInvalid, key, top)
	}
	return nil
}

// Stat implements storage.Bucket.
func (b *Bucket) Stat(ctx context.Context, key string) (storage.Object, error) {
	info, err := b.lstat(ctx, key)
	if err != nil {
		return storage.Object{}, fail("stat", key, err)
	}
	return object(key, info), nil
}

// lstat returns the file of an object.
func (b *Bucket) lstat(ctx context.Context, key string) (fs.FileInfo, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := checkKey(key); err != nil {
		return nil, err
	}
	info, err := b.root.Lstat(key)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%w: not a regular file", fs.ErrNotExist)
	}
	return info, nil
}

func object(key string, info fs.FileInfo) storage.Object {
	return storage.Object{Key: key, Size: info.Size(), ETag: etag(info), LastModified: info.ModTime()}
}

// Ping implements storage.Bucket.
func (b *Bucket) Ping(ctx context.Context) error {
	if err := ctx.Err(); err != nil { // select chooses any case that is ready
		return fail("ping", b.root.Name(), err)
	}
	select {
	case b.pinging <- struct{}{}:
	case <-ctx.Done():
		return fail("ping", b.root.Name(), ctx.Err())
	}
	result := make(chan error, 1)
	go func() { // ends when the file system responds
		defer func() { <-b.pinging }()
		result <- b.readRoot()
	}()
	select {
	case err := <-result:
		return fail("ping", b.root.Name(), err)
	case <-ctx.Done():
		return fail("ping", b.root.Name(), ctx.Err())
	}
}

// ServerTime implements storage.Bucket. It sets the times of the directory, because only the file
// system knows by which clock it dates files. With NFS, this is the clock of the server. Unlike a
// new file, this also works if the file system is full.
func (b *Bucket) ServerTime(context.Context) (time.Time, error) {
	info, err := touch(b.root)
	if err != nil {
		return time.Time{}, fail("get time", b.root.Name(), err)
	}
	return info.ModTime(), nil
}

func (b *Bucket) readRoot() error {
	d, err := b.root.Open(".")
	if err != nil {
		return err
	}
	defer d.Close()
	if _, err = d.ReadDir(1); errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
