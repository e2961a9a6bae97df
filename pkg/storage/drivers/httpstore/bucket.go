// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package httpstore contains the common part of the drivers for object stores with an HTTP API.
//
// A driver implements Client, which sends the requests of one protocol. Bucket turns it into a
// storage.Bucket. Uploader splits uploads into parts, with bounded memory.
package httpstore

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"time"

	"example.io/coredump/pkg/storage"
)

// Client sends the requests of the protocol of a store. The name of an object is its key with the
// prefix of the bucket. Client is safe for concurrent use.
//
// It repeats requests after temporary errors. Its errors wrap a kind of package storage, or Kind
// and Explain interpret them.
type Client interface {
	// Stat returns the description of an object. With a non-empty etag it returns ErrChanged if the
	// object has another one.
	Stat(ctx context.Context, name, etag string) (storage.Object, error)
	// Get requests a range of an object, and returns ErrChanged like Stat. It returns ErrRange if
	// the object ends before the range begins.
	Get(ctx context.Context, name, etag string, r Range) (*Response, error)
	// Put stores the data with one request. Its error wraps ErrExists as in storage.Bucket.
	Put(ctx context.Context, name string, data []byte, opts storage.PutOptions) (storage.Object, error)
	// PutParts is like Put for data that does not fit into one part. If it fails, it removes the
	// parts, even if ctx has ended.
	PutParts(ctx context.Context, name string, data *Upload, opts storage.PutOptions) (storage.Object, error)
	// List yields the objects that begin with prefix, sorted by name. If dirs is true, it yields
	// each name up to the first "/" after prefix only once, as an object without a description. It
	// can omit the names before start, which is not empty if the list does not start at the
	// beginning.
	List(ctx context.Context, prefix, start string, dirs bool) iter.Seq2[storage.Object, error]
	// Delete removes objects. It returns the names of those that it did not remove, and the error
	// of the first.
	Delete(ctx context.Context, names []string) (failed []string, err error)
	// Uploads yields the unfinished uploads that begin with prefix. Their keys are names.
	Uploads(ctx context.Context, prefix string) iter.Seq2[storage.Upload, error]
	// AbortUpload removes an unfinished upload, if it exists.
	AbortUpload(ctx context.Context, u storage.Upload) error
	// Time lists at most one object with the prefix. It returns the time of the response, which is
	// zero if it contains none.
	Time(ctx context.Context, prefix string) (time.Time, error)

	// Kind returns the kind of an error, or nil if it has none.
	Kind(err error) error
	// Explain shortens the text of an error to one line.
	Explain(err error) error
}

// Bucket implements storage.Bucket with a Client. It checks the keys and the lists, and adds the
// operation, the key and the kind to the errors.
type Bucket struct {
	// Client sends the requests.
	Client Client
	// Name is the name of the bucket, for errors.
	Name string
	// Prefix precedes the keys. It is empty, or ends with "/".
	Prefix string
	// Uploader splits uploads into parts.
	Uploader *Uploader
}

var _ storage.Bucket = &Bucket{}

// NewBucket returns a bucket. prefix does not end with "/".
func NewBucket(c Client, name, prefix string, u *Uploader) *Bucket {
	if prefix != "" {
		prefix += "/"
	}
	return &Bucket{Client: c, Name: name, Prefix: prefix, Uploader: u}
}

// Do calls request with the name of the object.
func (b *Bucket) Do(ctx context.Context, op, key string, request func(name string) error) error {
	err := storage.CheckKey(key)
	if err == nil {
		err = request(b.Prefix + key)
	}
	return b.fail(ctx, op, key, err)
}

// Put implements storage.Bucket.
func (b *Bucket) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (obj storage.Object, err error) {
	err = b.Do(ctx, "put", key, func(name string) error {
		data, err := b.Uploader.Start(ctx, r, opts)
		switch {
		case err != nil:
			return err
		case data.More:
			obj, err = b.Client.PutParts(ctx, name, data, opts)
		default:
			obj, err = b.Client.Put(ctx, name, data.First, opts)
		}
		if opts.IfAbsent && b.Client.Kind(err) == storage.ErrExists {
			err = storage.ErrExists
		}
		obj.Key = key
		return err
	})
	return obj, err
}

// Stat implements storage.Bucket.
func (b *Bucket) Stat(ctx context.Context, key string) (obj storage.Object, err error) {
	err = b.Do(ctx, "stat", key, func(name string) (err error) {
		obj, err = b.Client.Stat(ctx, name, "")
		obj.Key = key
		return err
	})
	return obj, b.confirmDenied(ctx, key, err)
}

// Delete implements storage.Bucket.
func (b *Bucket) Delete(ctx context.Context, keys ...string) (failed []string, first error) {
	failure := func(key string, err error) {
		failed = append(failed, key)
		if first == nil {
			first = b.fail(ctx, "delete", key, err)
		}
	}
	var names []string
	for _, key := range keys {
		if err := storage.CheckKey(key); err != nil {
			failure(key, err)
		} else {
			names = append(names, b.Prefix+key)
		}
	}
	left, err := b.Client.Delete(ctx, names)
	for _, name := range left {
		failure(strings.TrimPrefix(name, b.Prefix), err)
	}
	return failed, first
}

// Uploads implements storage.Bucket.
func (b *Bucket) Uploads(ctx context.Context) iter.Seq2[storage.Upload, error] {
	return func(yield func(storage.Upload, error) bool) {
		for u, err := range b.Client.Uploads(ctx, b.Prefix) {
			if err == nil {
				u.Key, err = b.key(u.Key)
			}
			if !yield(u, b.fail(ctx, "list uploads", "", err)) || err != nil {
				return
			}
		}
	}
}

// AbortUpload implements storage.Bucket.
func (b *Bucket) AbortUpload(ctx context.Context, u storage.Upload) error {
	return b.Do(ctx, "abort upload", u.Key, func(name string) error {
		return b.Client.AbortUpload(ctx, storage.Upload{Key: name, ID: u.ID})
	})
}

// Ping implements storage.Bucket. It lists one object, because the response to a HEAD request does
// not show whether the credentials are invalid or only lists are denied.
func (b *Bucket) Ping(ctx context.Context) error {
	_, err := b.Client.Time(ctx, b.Prefix)
	return b.fail(ctx, "ping", b.Name, err)
}

// ServerTime implements storage.Bucket. It returns the time in the Date header of a response (RFC
// 9110, 6.6.1). It needs the permission to list.
func (b *Bucket) ServerTime(ctx context.Context) (time.Time, error) {
	t, err := b.Client.Time(ctx, b.Prefix)
	if err == nil && t.IsZero() {
		err = errors.New("the response of the store has no Date header")
	}
	return t, b.fail(ctx, "get time", b.Name, err)
}
