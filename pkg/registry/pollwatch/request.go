// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"iter"

	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/registry/access"
	"example.io/coredump/pkg/storage"
)

// Request is the watch request of a client. Only one goroutine at a time calls its functions.
type Request[T any] struct {
	Scope   storage.Scope
	View    access.WatchView
	Options *metainternalversion.ListOptions
	// New returns an empty object for a bookmark.
	New func() runtime.Object
	// Initial converts the objects of the Source that exist when the watch begins to objects of the
	// API. They are sorted by key and must not be modified. It must return new objects.
	Initial func(stored iter.Seq2[*T, error]) iter.Seq2[runtime.Object, error]
	// Events converts the changes to events for this client. It must return new objects. The watch
	// sets their resource versions.
	Events func(ctx context.Context, b *Batch[T]) ([]watch.Event, error)
	// Status converts an error to a Status error.
	Status func(err error) error
}

// Change is a change of an object in the view.
type Change[T any] struct {
	// Type is watch.Added, watch.Modified or watch.Deleted.
	Type watch.EventType
	// Listed contains the current record, or the last known one if the object was deleted.
	storage.Listed[T]
	// KeyOnly is true for a deleted object of which only the key is known. Selectors cannot
	// determine whether it matches.
	KeyOnly bool
}
