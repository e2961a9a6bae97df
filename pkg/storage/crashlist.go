// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"example.io/coredump/pkg/util/budget"
)

// ErrTooManyCrashes is returned if a list needs too many records at once.
var ErrTooManyCrashes = errors.New("there are too many crash records")

// Records yields one record for each crash with a known pod, the newest crash first: that of its
// dump if there is one, and otherwise the last one that the node has written. after is a record
// that Records has yielded. It may have been deleted or replaced since.
func (c *Crashes) Records(ctx context.Context, scope Scope, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		memory := c.dumps.budget.Begin(scope.Namespace)
		defer memory.Release()
		w := window{newestID: endOfTime}
		if err := c.fill(ctx, scope, &w, memory, func() bool { return false }); err != nil {
			yield(Object{}, err)
			return
		}
		for record := range w.crashesAfter(after) {
			if !yield(record.Object, nil) {
				return
			}
		}
	}
}

// RecordsSince returns the same as Records for a namespace with a UID, except for the crashes
// without a dump before a time, which it does not list. It returns ErrTooManyCrashes as soon as it
// has listed limit objects with crash records. It resizes memory to that of the result.
func (c *Crashes) RecordsSince(
	ctx context.Context, scope Scope, since time.Time, limit int, memory *budget.Reservation,
) (iter.Seq[Object], error) {
	w := window{newestID: endOfTime}
	if !since.IsZero() {
		w.last = CrashKey{Namespace: scope.Namespace, Owner: scope.NamespaceUID}.Dir() + firstID(since)
	}
	if err := c.fill(ctx, scope, &w, memory, func() bool { return w.inside >= limit }); err != nil {
		return nil, err
	}
	if !w.complete {
		return nil, ErrTooManyCrashes
	}
	return func(yield func(Object) bool) {
		for record := range w.crashesAfter("") {
			if !yield(record.Object) {
				return
			}
		}
	}, nil
}

// fill lists the bucket until a window is complete, or until stop returns true. It resizes memory
// to that of the window.
func (c *Crashes) fill(ctx context.Context, scope Scope, w *window, memory *budget.Reservation, stop func() bool) error {
	listed := 0
	for obj, err := range c.objects(ctx, scope, &w.last) {
		if err != nil {
			return err
		}
		switch record := newCrashObject(obj); {
		case record.ID == "":
		case record.Source == fromDump:
			w.add(record)
		default:
			w.addCrash(scope, record)
		}
		if listed++; listed%ManyRecords == 0 {
			if err := memory.Resize(w.size()); err != nil {
				return err
			}
		}
		if stop() {
			return nil
		}
	}
	w.complete = true
	return cmp.Or(ctx.Err(), memory.Resize(w.size())) // if ctx has ended, the list may be incomplete
}
