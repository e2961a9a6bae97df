// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"errors"

	"example.io/coredump/pkg/storage/recordcache"
)

// records reads the records of one type through a cache. It is safe for concurrent use.
type records[T any] struct {
	bucket Bucket
	cache  *recordcache.Cache
	reads  *reads
	// decode parses the data of an object. It returns ErrCorrupt if the record is invalid.
	decode func(obj Object, data []byte) (*T, error)
	// program returns the path of the program that crashed.
	program func(*T) string
}

// cached returns a record from the cache, or nil.
func (r *records[T]) cached(obj Object) *T {
	rec := new(T)
	if !r.cache.Get(recordcache.Key{Key: obj.Key, ETag: obj.ETag}, rec) {
		return nil
	}
	return rec
}

// record returns the record of a known object from the cache or from the bucket. It waits for
// another caller that already reads the same record, because that adds it to the cache. The record
// is shared, so callers must not change it.
func (r *records[T]) record(ctx context.Context, obj Object) (*T, error) {
	key := recordcache.Key{Key: obj.Key, ETag: obj.ETag}
	done := make(chan struct{})
	if other, reading := r.reads.pending.LoadOrStore(key, done); reading {
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	} else {
		defer close(done)
		defer r.reads.pending.Delete(key)
	}
	if rec := r.cached(obj); rec != nil {
		return rec, nil
	}
	return r.read(ctx, obj)
}

// current reads the current record of an object, and also returns the current object. obj is the
// last known one; if the record has been rewritten, current reads the new one. It returns
// ErrNotFound only if the record has been deleted.
func (r *records[T]) current(ctx context.Context, obj Object) (*T, Object, error) {
	key := obj.Key
	rec, err := r.record(ctx, obj)
	if errors.Is(err, ErrChanged) {
		if obj, err = r.bucket.Stat(ctx, key); err == nil {
			rec, err = r.record(ctx, obj)
		}
	}
	return rec, obj, r.confirmDeleted(ctx, key, err)
}

// confirmDeleted verifies an ErrNotFound of a request for key, because stores and proxies also
// return "not found" for a missing bucket. If the bucket cannot be listed, or still lists the
// object, confirmDeleted returns another error. Otherwise it returns err.
func (r *records[T]) confirmDeleted(ctx context.Context, key string, err error) error {
	if !errors.Is(err, ErrNotFound) {
		return err
	}
	for obj, listErr := range r.bucket.List(ctx, key, "") {
		if listErr != nil {
			return ListError(listErr)
		}
		if obj.Key == key {
			return &Error{
				Op: "read", Key: key, Kind: ErrUnavailable,
				Err: errors.New("the store lists the object but does not return it"),
			}
		}
		break
	}
	return err
}

func (r *records[T]) read(ctx context.Context, obj Object) (*T, error) {
	if obj.Size > MaxRecordSize {
		return nil, &Error{Op: "read", Key: obj.Key, Err: errRecordTooLarge(obj.Size)}
	}
	end, err := r.reads.begin(ctx, obj.Key)
	if err != nil {
		return nil, err
	}
	defer end()
	data, err := ReadObject(ctx, r.bucket, obj.Key, obj.ETag, MaxRecordSize+1)
	if err != nil {
		return nil, err
	}
	rec, err := r.decode(obj, data)
	if err != nil {
		return nil, &Error{Op: "read", Key: obj.Key, Err: err}
	}
	r.cache.Add(recordcache.Key{Key: obj.Key, ETag: obj.ETag}, r.program(rec), rec)
	return rec, nil
}
