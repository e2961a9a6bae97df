// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package generic

import (
	"context"
	"errors"
	"iter"

	"example.io/coredump/pkg/registry/access"
	"example.io/coredump/pkg/storage"
)

// Selection selects records in the object store.
type Selection[T any] struct {
	Scope storage.Scope
	// After is the key after which the selection begins. It is empty for the first.
	After string
	// Limit is the number of records that the caller expects to need, or 0 for all. It only saves
	// requests to the object store.
	Limit int
	// Match reports whether a record is selected. If it is nil, all records are.
	Match func(*T) bool
	// OnRead is called for each record that is read, even if it is not selected.
	OnRead func(storage.Listed[T])
	// Pause reports whether the selection should end with a storage.PausedError. It can be nil.
	Pause func() bool
}

// Select yields the selected records that the user can see, in the order of Records. It reports and
// skips unreadable records.
func (s *Store[T]) Select(ctx context.Context, sel Selection[T]) iter.Seq2[storage.Listed[T], error] {
	return func(yield func(storage.Listed[T], error) bool) {
		view := s.Access.View(ctx)
		scope, err := s.restrict(view, sel.Scope)
		if err != nil {
			yield(storage.Listed[T]{}, err)
			return
		}
		for l, err := range s.Records.ListUpTo(ctx, scope, sel.After, sel.Limit) {
			if err != nil {
				yield(l, err)
				return
			}
			if sel.OnRead != nil {
				sel.OnRead(l)
			}
			selected, err := s.selects(ctx, sel, view, l)
			if err != nil {
				yield(l, err)
				return
			}
			if selected && !yield(l, nil) {
				return
			}
			if sel.Pause != nil && sel.Pause() && mayShowKey(view, l) {
				yield(storage.Listed[T]{}, &storage.PausedError{After: l.Object.Key})
				return
			}
		}
	}
}

// selects reports whether a record is selected and visible.
func (s *Store[T]) selects(ctx context.Context, sel Selection[T], view *access.View, l storage.Listed[T]) (bool, error) {
	switch {
	case errors.Is(l.Err, storage.ErrCorrupt):
		s.unreadable.report(ctx, l.Object.Key, l.Err)
		return false, nil
	case l.Record == nil, sel.Match != nil && !sel.Match(l.Record):
		return false, nil
	}
	return view.Includes(l.NamespaceUID)
}

// mayShowKey reports whether a continue token may contain the key of a record. That of a dump names
// its pod, which can belong to a former namespace. All others are restricted to the view.
func mayShowKey[T any](view *access.View, l storage.Listed[T]) bool {
	if _, isDump := storage.ParseKey(l.Object.Key); !isDump {
		return true
	}
	visible, err := view.Includes(l.NamespaceUID)
	return visible && err == nil
}
