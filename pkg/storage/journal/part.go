// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/recordcache"
)

const (
	// maxAdded is the number of records from journals after which a part is listed again, because
	// they are not compressed.
	maxAdded = 10_000
	// keysPerRequest is the number of keys that stores return in a page of a list.
	keysPerRequest = 1000
	// keysPerDump is the number of objects of a dump: record, core and context.
	keysPerDump = 3
)

// partKey selects the records of a namespace, or of all if it is empty.
type partKey struct {
	namespace string
	crashes   bool // see Records
}

// contains reports whether a key is that of a record in the part.
func (p partKey) contains(key string) bool {
	k, ok := storage.ParseRecordKey(key)
	return ok && !k.Unidentified() && (p.namespace == "" || p.namespace == k.Namespace) &&
		(p.crashes || !strings.HasPrefix(key, storage.CrashesPrefix))
}

// part contains the keys that some watches need. The mutex of the Index protects expiry and added,
// and changes of view.
type part struct {
	partKey
	expiry  *time.Timer
	listing chan struct{} // held during a list
	added   map[string]addedRecord
	view    atomic.Pointer[view] // nil until the part is listed
}

// addedRecord is a record from a journal, with the time at which the Index has added it.
type addedRecord struct {
	storage.Object
	time time.Time
}

// listing is the result of a list of a part.
type listing struct {
	storage.Bucket // the store

	lists    []*recordcache.List[storage.Object]
	began    time.Time
	requests int // approximately
	// outdated is set if the listing must not be used, and replacing if the next one has begun.
	outdated, replacing atomic.Bool
}

// list lists a part, unless a list has begun since the given time.
func (x *Index) list(ctx context.Context, p *part, since time.Time) error {
	select {
	case p.listing <- struct{}{}:
		defer func() { <-p.listing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if v := p.view.Load(); v != nil && v.began.After(since) {
		return nil
	}
	l := &listing{Bucket: x.store, began: time.Now()}
	dumps := storage.NewDumps(x.store).Identified().Records(ctx, storage.Scope{Namespace: p.namespace}, "")
	dir := strings.TrimPrefix(p.namespace+"/", "/")
	// storage.Crashes and history.Reader depend on this order.
	if p.crashes {
		if err := l.add(x.store.List(ctx, storage.CrashesPrefix+dir, ""), 1); err != nil {
			return err
		}
	}
	err := l.add(dumps, keysPerDump)
	if err == nil && p.crashes {
		err = l.add(x.store.List(ctx, history.Prefix+dir, ""), 1)
	}
	if err != nil || ctx.Err() != nil { // the lists may be incomplete
		return cmp.Or(err, ctx.Err())
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	maps.DeleteFunc(p.added, func(_ string, r addedRecord) bool { return r.time.Before(l.began) })
	x.lists++
	p.publish(l, Version{x.lists, map[string]int{}})
	return nil
}

// add adds the objects of a list. keys is the number of keys that the store lists for each of them.
func (l *listing) add(objects iter.Seq2[storage.Object, error], keys int) error {
	list := &recordcache.List[storage.Object]{}
	for obj, err := range objects {
		if err != nil {
			return storage.ListError(err)
		}
		list.Add(obj)
	}
	l.lists = append(l.lists, list)
	l.requests += 1 + list.Len()*keys/keysPerRequest
	return nil
}

// publish replaces the view of a part. The caller holds the mutex of the Index.
func (p *part) publish(l *listing, version Version) {
	v := &view{listing: l, version: version}
	for _, key := range slices.Sorted(maps.Keys(p.added)) {
		v.added = append(v.added, p.added[key].Object)
	}
	p.view.Store(v)
}
