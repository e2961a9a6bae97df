// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"errors"
	"iter"
	"slices"

	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/budget"
)

// chunk is the number of records that a poller reads for a watcher at a time.
const chunk = 1000

// read reads records. A result is nil if the record has been deleted. It has no Record if the
// record cannot be parsed or is not in the view.
func (p *poller[T]) read(ctx context.Context, source Source[T], records []storage.Object) iter.Seq2[*storage.Listed[T], error] {
	return func(yield func(*storage.Listed[T], error) bool) {
		for l, err := range source.ReadAll(ctx, records) {
			listed := &l
			switch {
			case err != nil:
			case errors.Is(l.Err, storage.ErrNotFound):
				listed = nil
			case l.Err != nil:
				p.config.Unreadable(ctx, l.Object.Key, l.Err)
			case !p.key.view.Includes(l.NamespaceUID):
				l.Record = nil
			}
			if !yield(listed, err) || err != nil {
				return
			}
		}
	}
}

// records returns the selected records of the last poll.
func (p *poller[T]) records(selected func(key string) bool) []record {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.listing.records(selected)
}

// objects yields the objects of the records that are in the view. It skips deleted records; the
// next poll reports them.
func (p *poller[T]) objects(ctx context.Context, records []record) iter.Seq2[*T, error] {
	return func(yield func(*T, error) bool) {
		for some := range slices.Chunk(records, chunk) {
			listed := make([]storage.Object, len(some))
			for i, r := range some {
				listed[i] = r.listed(r.key)
			}
			for l, err := range p.read(ctx, p.config.Source, listed) {
				if err != nil {
					yield(nil, err)
					return
				}
				if l != nil && l.Record != nil && !yield(l.Record, nil) {
					return
				}
			}
		}
	}
}

// changes reads the new and modified records, and removes from d those that have been deleted in
// the meantime. known is false if it is unknown whether a deleted record was in the view. It adds
// the changes to memory.
func (p *poller[T]) changes(
	ctx context.Context, source Source[T], d *difference, memory *budget.Reservation,
) (changes []Change[T], known bool, err error) {
	size := sizeOf(d.added, d.modified, d.deleted) * decodedFactor
	if size > p.config.Memory.Lasting().Max()/2 {
		return nil, false, nil // clients list again
	}
	if err := memory.Grow(size); err != nil {
		return nil, false, err
	}
	replaced := d.replaced()
	for _, obj := range d.deleted {
		if replaced[objectOf(obj)] {
			continue
		}
		switch l, complete := source.Deleted(obj); {
		case complete && p.key.view.Includes(l.NamespaceUID):
			changes = append(changes, Change[T]{Type: watch.Deleted, Listed: l})
		case complete:
		case p.key.view.All && l.Record != nil:
			changes = append(changes, Change[T]{Type: watch.Deleted, Listed: l, KeyOnly: true})
		default:
			return nil, false, nil
		}
	}
	for _, kind := range []struct {
		event  watch.EventType
		listed *[]storage.Object
	}{{watch.Modified, &d.modified}, {watch.Added, &d.added}} {
		var existing []storage.Object
		i := 0
		for l, err := range p.read(ctx, source, *kind.listed) {
			if err != nil {
				return nil, false, err
			}
			obj := (*kind.listed)[i]
			event := kind.event
			i++
			if replaced[objectOf(obj)] {
				if event = watch.Modified; l == nil || l.Record == nil {
					return nil, false, nil // clients may have the object of the previous record
				}
			}
			if l == nil {
				continue
			}
			existing = append(existing, obj)
			if l.Record != nil {
				changes = append(changes, Change[T]{Type: event, Listed: *l})
			}
		}
		*kind.listed = existing
	}
	return changes, true, nil
}
