// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"errors"
	"iter"

	"example.io/coredump/pkg/util/readahead"
)

// recordFetches is the number of records that a list reads at the same time.
const recordFetches = 16

// Listed is a dump or a crash in a list, with its record or the reason why the record is invalid.
type Listed[T any] struct {
	// Key of a crash has no pod and no container if Record is nil.
	Key Key
	// Object is the object of the bucket that contains the record.
	Object Object
	// Record is nil if Err is set, or if it is not needed (see Omissions). It is shared, so callers
	// must not change it.
	Record *T
	// NamespaceUID is that of the record. It decides who can see it.
	NamespaceUID string
	// Err is an ErrCorrupt of this record. ReadAll also returns an ErrNotFound.
	Err error
}

// reader reads the records of a list.
type reader[T any] interface {
	// Read returns ErrNotFound only if the record has been deleted after the list.
	Read(ctx context.Context, obj Object) (Listed[T], error)
}

// readAhead yields the records of the objects in their order. It reads a few of them ahead, but
// nothing after the first n until the caller needs more. If n is 0, it always reads ahead. For a
// record that has been deleted, it sets Listed.Err to an ErrNotFound.
func readAhead[T any](ctx context.Context, r reader[T], n int, omit *Omissions,
	list func(context.Context) iter.Seq2[Object, error]) iter.Seq2[Listed[T], error] {
	read := func(ctx context.Context, obj Object) (Listed[T], error) {
		l, err := readUnlessOmitted(ctx, r, omit, obj)
		if errors.Is(err, ErrNotFound) {
			l.Err = err
			err = nil
		}
		return l, err
	}
	return readahead.Map(ctx, list, read, readahead.Options{Concurrent: recordFetches, First: n})
}

// existing omits the records that have been deleted after the list.
func existing[T any](all iter.Seq2[Listed[T], error]) iter.Seq2[Listed[T], error] {
	return func(yield func(Listed[T], error) bool) {
		for l, err := range all {
			if !errors.Is(l.Err, ErrNotFound) && !yield(l, err) {
				return
			}
		}
	}
}

// ReadAll reads records that Records has yielded, several at the same time, and yields them in
// their order. For a record that has been deleted, it sets ListedDump.Err to an ErrNotFound.
func (d *Dumps) ReadAll(ctx context.Context, objects []Object) iter.Seq2[ListedDump, error] {
	return readAll(ctx, d, objects)
}

// ReadAll is like that of Dumps.
func (c *Crashes) ReadAll(ctx context.Context, objects []Object) iter.Seq2[ListedCrash, error] {
	return readAll(ctx, c, objects)
}

func readAll[T any](ctx context.Context, r reader[T], objects []Object) iter.Seq2[Listed[T], error] {
	return readAhead(ctx, r, 0, nil, func(context.Context) iter.Seq2[Object, error] {
		return func(yield func(Object, error) bool) {
			for _, obj := range objects {
				if !yield(obj, nil) {
					return
				}
			}
		}
	})
}
