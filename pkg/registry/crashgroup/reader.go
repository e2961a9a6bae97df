// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/registry/generic"
	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/util/budget"
	"example.io/coredump/pkg/util/lru"
	"example.io/coredump/pkg/util/readahead"
)

const (
	// maxAhead is the number of namespaces that a list reads ahead, at the same time.
	// Most of the time, it waits for the bucket.
	maxAhead = 64
	// maxCounted is the number of namespaces that it counts at the same time. That needs much more
	// memory and many more requests than their keys.
	maxCounted = 16
	// manyGroups is the number of groups of a large namespace. A page of a list first reads only as
	// many namespaces as it then needs.
	manyGroups = 100
)

// Namespaces reads the current namespaces. access.Checker implements it.
type Namespaces interface {
	// NamespaceUID returns the UID of a namespace, or "" if it does not exist.
	NamespaceUID(ctx context.Context, name string) (string, error)
	// NamespaceUIDs returns a function like NamespaceUID for many namespaces.
	NamespaceUIDs(ctx context.Context) (uid func(name string) (string, error), _ error)
}

// Reader implements generic.Reader for the groups of current namespaces. It is safe for concurrent
// use.
type Reader struct {
	history       *history.Reader
	crashes       *storage.Crashes
	current       Namespaces
	now           func() time.Time
	cache         *lru.Cache[part, *computed]
	withoutStacks *lru.Cache[part, withoutStacks]
	times         *atomic.Pointer[claimTimes]
	budget        *budget.Budget
	computing     *sync.Map // see lock
}

// NewReader returns a Reader.
func NewReader(d *storage.Dumps, current Namespaces, now func() time.Time) *Reader {
	return &Reader{
		history: history.NewReader(d), crashes: d.Crashes(), current: current, now: now, times: &atomic.Pointer[claimTimes]{},
		cache:         lru.New[part, *computed](cacheSize).In(d.Budget()),
		withoutStacks: lru.New[part, withoutStacks](shortSize).In(d.Budget()),
		budget:        d.Budget(), computing: &sync.Map{},
	}
}

// namespaceID identifies a namespace. A new namespace with the same name has another UID.
type namespaceID struct{ name, uid string }

// namespace is a namespace in the scope of a request.
type namespace struct {
	namespaceID
	// lacksDumps is true if it had no directory with dumps when the request began.
	lacksDumps bool
}

// ListUpTo yields the groups in scope after that with the key after, sorted by namespace and name.
// The parameters of the request can ask for groups without stacks.
func (r *Reader) ListUpTo(ctx context.Context, scope storage.Scope, after string, limit int) iter.Seq2[listed, error] {
	last, _ := listmeta.ParseKey(after)
	return func(yield func(listed, error) bool) {
		stacks, err := generic.Stacks(ctx)
		if err != nil {
			yield(listed{}, err)
			return
		}
		for computed, err := range r.inScope(ctx, scope, last.Namespace, limit) {
			var groups []listed
			if err == nil {
				groups, err = r.groups(ctx, computed, stacks)
			}
			if err != nil {
				yield(listed{}, err)
				return
			}
			if computed.err != nil && scope.Omit != nil {
				scope.Omit.Skipped(computed.name, computed.err)
			}
			for _, g := range groups {
				if (g.Key.Namespace != last.Namespace || g.Key.ID > last.ID) && !yield(g, nil) {
					return
				}
			}
		}
	}
}

// inScope yields the groups of each current namespace in scope, without those before first. limit
// is the number of groups that the caller needs, or 0 for all.
func (r *Reader) inScope(
	ctx context.Context, scope storage.Scope, first string, limit int,
) iter.Seq2[*computed, error] {
	ahead := readahead.Options{Concurrent: maxAhead}
	if limit > 0 {
		ahead.First = limit/manyGroups + 2
	}
	list := func(ctx context.Context) iter.Seq2[namespace, error] { return r.namespaces(ctx, scope, first) }
	times := sync.OnceValues(func() (claimTimes, error) { return r.claimTimes(ctx, false) })
	counting := make(chan struct{}, maxCounted)
	return readahead.Map(ctx, list, func(ctx context.Context, ns namespace) (*computed, error) {
		t, err := times()
		if err != nil {
			return nil, err
		}
		return r.computeOrSkip(ctx, scope, ns, t, counting)
	}, ahead)
}

// computeOrSkip is computeInTurn, but skips a namespace that must not hide the others: one with a
// damaged history, and in a partial list one that is too large or too slow.
func (r *Reader) computeOrSkip(
	ctx context.Context, scope storage.Scope, ns namespace, t claimTimes, counting chan struct{},
) (*computed, error) {
	c, err := r.computeInTurn(ctx, scope, ns, t, counting)
	if err == nil || scope.Namespace != "" || ctx.Err() != nil {
		return c, err
	}
	overLimit := scope.Omit.IsPartial() && apistatus.WhySkipped(err) != ""
	if overLimit || errors.Is(err, storage.ErrCorrupt) {
		return skipped(ns.namespaceID, err), nil
	}
	return nil, fmt.Errorf("namespace %s: %w", ns.name, err)
}

// computeInTurn is compute, but waits for the semaphore counting after the list. In a partial list,
// it takes at most storage.SlowNamespace, without that wait for other namespaces.
func (r *Reader) computeInTurn(
	ctx context.Context, scope storage.Scope, ns namespace, t claimTimes, counting chan struct{},
) (*computed, error) {
	memory := r.budget.Begin(scope.Namespace)
	defer memory.Release()
	reader := r.history.WithMemory(memory)
	if ns.lacksDumps { // true for most namespaces; this saves one of three requests
		reader = reader.WithoutDumps()
	}
	begin := time.Now()
	l, err := limited(ctx, scope, storage.SlowNamespace, func(ctx context.Context) (*history.Listing, error) {
		return reader.List(ctx, ns.name, ns.uid)
	})
	if err != nil {
		return nil, err
	}
	left := storage.SlowNamespace - time.Since(begin)
	counting <- struct{}{} // the others end with ctx
	defer func() { <-counting }()
	return limited(ctx, scope, left, func(ctx context.Context) (*computed, error) {
		return r.computeListed(ctx, part{ns.namespaceID, scope.Workload}, l, t, memory)
	})
}

// limited calls f, in a partial list with a timeout. The timeout then replaces the error of f.
func limited[T any](ctx context.Context, scope storage.Scope, d time.Duration, f func(context.Context) (T, error)) (T, error) {
	if !scope.Omit.IsPartial() {
		return f(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	result, err := f(ctx)
	if err != nil {
		err = cmp.Or(ctx.Err(), err)
	}
	return result, err
}

// namespaces yields the current namespaces in scope, sorted by name, without those before first.
func (r *Reader) namespaces(ctx context.Context, scope storage.Scope, first string) iter.Seq2[namespace, error] {
	return func(yield func(namespace, error) bool) {
		hasDumps := map[string]bool{scope.Namespace: true}
		uidOf := func(string) (string, error) { return scope.NamespaceUID, nil }
		var err error
		switch {
		case scope.Namespace == "":
			if hasDumps, err = r.history.Directories(ctx); err == nil {
				uidOf, err = r.current.NamespaceUIDs(ctx)
			}
		case scope.NamespaceUID == "":
			uidOf = func(name string) (string, error) { return r.current.NamespaceUID(ctx, name) }
		}
		if err != nil {
			yield(namespace{}, err)
			return
		}
		names := slices.Sorted(maps.Keys(hasDumps))
		i, _ := slices.BinarySearch(names, first)
		for _, name := range names[i:] {
			uid, err := uidOf(name)
			if err != nil {
				yield(namespace{}, err)
				return
			}
			if uid != "" && !yield(namespace{namespaceID{name, uid}, !hasDumps[name]}, nil) {
				return
			}
		}
	}
}
