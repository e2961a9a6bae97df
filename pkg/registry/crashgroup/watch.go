// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/registry/pollwatch"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/budget"
)

// WithBucket is like that of storage.Dumps.
func (r *Reader) WithBucket(b storage.Bucket) *Reader {
	other := *r
	other.history = r.history.WithBucket(b)
	other.crashes = r.crashes.WithBucket(b)
	return &other
}

var _ pollwatch.Partitioned = (*Reader)(nil)

// Scopes implements pollwatch.Partitioned.
func (r *Reader) Scopes(ctx context.Context) iter.Seq2[storage.Scope, error] {
	return func(yield func(storage.Scope, error) bool) {
		if _, err := r.claimTimes(ctx, true); err != nil { // once, instead of for each namespace
			yield(storage.Scope{}, err)
			return
		}
		for ns, err := range r.namespaces(ctx, storage.Scope{}, "") {
			if !yield(storage.Scope{Namespace: ns.name, NamespaceUID: ns.uid}, err) {
				return
			}
		}
	}
}

// Records implements pollwatch.Source. Before the error for a damaged history, it yields the object
// that a list of all namespaces has in its place, so that both have the same fingerprint.
func (r *Reader) Records(ctx context.Context, scope storage.Scope, _ string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		for ns, err := range r.namespaces(ctx, scope, "") {
			c := &computed{err: err}
			if err == nil {
				c = r.watched(ctx, scope, ns.namespaceID, true)
			}
			for _, obj := range c.objects {
				if !yield(obj, nil) {
					return
				}
			}
			if c.err != nil {
				yield(storage.Object{}, c.err)
				return
			}
		}
	}
}

// watched computes the groups of a namespace. The result contains any error. poll is true if r
// lists from memory.
func (r *Reader) watched(ctx context.Context, scope storage.Scope, ns namespaceID, poll bool) (c *computed) {
	times, err := r.claimTimes(ctx, true)
	if err == nil {
		c, err = r.compute(ctx, scope, ns, times, poll)
	}
	switch {
	case errors.Is(err, storage.ErrCorrupt):
		return skipped(ns, err)
	case err != nil:
		return &computed{err: err}
	}
	return c
}

// ReadAll implements pollwatch.Source. If a group has changed since it was listed, ReadAll yields
// the current one.
func (r *Reader) ReadAll(ctx context.Context, objects []storage.Object) iter.Seq2[listed, error] {
	return func(yield func(listed, error) bool) {
		var current namespaceID
		var groups []listed
		var memory *budget.Reservation // of groups, which a slow client keeps
		defer func() { memory.Release() }()
		for i, obj := range objects {
			k, _ := listmeta.ParseKey(obj.Key)
			ns, name := splitKey(k)
			g := listed{Key: k, Object: obj, Err: storage.ErrNotFound}
			var err error
			if name == "" { // see Records
				g.Err = fmt.Errorf("%w history of crashes", storage.ErrCorrupt)
			} else if ns != current {
				current = ns
				memory.Release()
				memory = r.budget.Lasting().Begin(ns.name)
				groups, err = r.groupsOf(ctx, ns, objects[i:], memory)
			}
			if i, ok := slices.BinarySearchFunc(groups, k.ID, func(g listed, id string) int { return cmp.Compare(g.Key.ID, id) }); ok {
				g = groups[i]
			}
			if !yield(g, err) || err != nil {
				return
			}
		}
	}
}

// groupsOf returns the groups of a namespace. It sends no request if the cache has those of the
// objects that are in the namespace.
func (r *Reader) groupsOf(ctx context.Context, ns namespaceID, objects []storage.Object, memory *budget.Reservation) ([]listed, error) {
	c, _ := r.cache.Get(part{namespaceID: ns})
	missing := func(obj storage.Object) bool {
		return listmeta.Namespace(obj.Key) == ns.name && !slices.ContainsFunc(c.objects, func(o storage.Object) bool { return o.Key == obj.Key })
	}
	if c == nil || slices.ContainsFunc(objects, missing) {
		c = r.watched(ctx, storage.Scope{Namespace: ns.name}, ns, false)
	}
	if c.err != nil {
		return nil, c.err
	}
	for _, obj := range c.objects {
		if err := memory.Grow(obj.Size * memoryFactor); err != nil {
			return nil, err
		}
	}
	return r.groups(ctx, c, true)
}

// Deleted implements pollwatch.Source.
func (*Reader) Deleted(obj storage.Object) (l listed, complete bool) {
	k, _ := listmeta.ParseKey(obj.Key)
	ns, name := splitKey(k)
	l = listed{Key: k, Object: obj, NamespaceUID: ns.uid}
	if name != "" {
		l.Record = &v1alpha1.CrashGroup{Namespace: ns.name, Name: name, UID: groupUID(k)}
	}
	return l, false
}
