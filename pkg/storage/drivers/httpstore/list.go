// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package httpstore

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"example.io/coredump/pkg/storage"
)

// List implements storage.Bucket. It rejects a list that is not sorted, as of a store with a
// hierarchical namespace.
func (b *Bucket) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		last := after
		start := ""
		if after != "" && after >= prefix { // Garage 2.2 can return nothing for a start before the prefix
			start = b.Prefix + after
		}
		for obj, err := range b.Client.List(ctx, b.Prefix+prefix, start, false) {
			if err == nil {
				obj.Key, err = b.key(obj.Key)
			}
			// An empty key represents the directory of the prefix. Some lists include the start.
			if err == nil && (obj.Key == "" || obj.Key == after) {
				continue
			}
			if err == nil && obj.Key <= last {
				err = fmt.Errorf("%w list: %.80q comes after %.80q, but keys must be sorted by their bytes",
					storage.ErrCorrupt, obj.Key, last)
			}
			last = obj.Key
			if !yield(obj, b.fail(ctx, "list", prefix, err)) || err != nil {
				return
			}
		}
	}
}

// ListDirs implements storage.Bucket.
func (b *Bucket) ListDirs(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		last := after
		start := ""
		if after != "" {
			start = b.Prefix + prefix + after + "0" // "0" follows "/", so this skips all keys below after
		}
		for obj, err := range b.Client.List(ctx, b.Prefix+prefix, start, true) {
			if err == nil && obj.Key == "" {
				err = Missing("name of a directory")
			}
			dir, isDir := strings.CutSuffix(strings.TrimPrefix(obj.Key, b.Prefix+prefix), "/")
			if err == nil && (!isDir || last != "" && dir+"/" <= last+"/") {
				continue
			}
			last = dir
			if !yield(dir, b.fail(ctx, "list", prefix, err)) || err != nil {
				return
			}
		}
	}
}

// key returns the key of a name in a list.
func (b *Bucket) key(name string) (string, error) {
	key, ok := strings.CutPrefix(name, b.Prefix)
	if !ok {
		return "", fmt.Errorf("%w list: %.80q does not begin with %q", storage.ErrCorrupt, name, b.Prefix)
	}
	return key, nil
}

// confirmDenied returns the error of a Stat or an Open. If it is ErrDenied, confirmDenied looks for
// the object in a list: Amazon S3 and Google Cloud Storage also deny access to a missing object if
// the account cannot list the whole bucket. If the account cannot list, as with write-only
// credentials, the object counts as missing.
func (b *Bucket) confirmDenied(ctx context.Context, key string, err error) error {
	if !denied(err) {
		return err
	}
	for obj, listErr := range b.List(ctx, key, "") {
		if listErr == nil && obj.Key == key {
			return err
		}
		if listErr != nil && !denied(listErr) {
			return listErr
		}
		break
	}
	var e *storage.Error
	errors.As(err, &e)
	return &storage.Error{Op: e.Op, Key: key, Kind: storage.ErrNotFound, Err: e.Err}
}

// denied reports whether the store accepts the credentials, but denies the access.
func denied(err error) bool {
	return errors.Is(err, storage.ErrDenied) && !errors.Is(err, storage.ErrCredentials)
}
