// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/budget"
)

const (
	// maxAdded is the number of records from journals after which a part is listed again, because
	// they are not compressed.
	maxAdded = 10_000
	// partMemory is the memory of an empty part, and addedMemory that of a record from
	// a journal, in bytes.
	partMemory, addedMemory = 16 << 10, 512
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
	memory  *budget.Reservation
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
	memory := x.memory.Begin(p.namespace)
	defer memory.Release()
	l, err := x.newListing(ctx, p.partKey, memory)
	x.mu.Lock()
	defer x.mu.Unlock()
	if errors.Is(err, budget.ErrTooLarge) {
		x.drop(p)
	}
	if err != nil {
		return err
	}
	maps.DeleteFunc(p.added, func(_ string, r addedRecord) bool { return r.time.Before(l.began) })
	memory.Release()
	if err := p.memory.Resize(partMemory + l.size() + int64(len(p.added))*addedMemory); err != nil {
		p.outdate() // p.added no longer completes the previous listing
		return err
	}
	x.lists++
	p.publish(l, Version{x.lists, map[string]int{}})
	return nil
}

// outdate makes the next user of the part list it again.
func (p *part) outdate() {
	if v := p.view.Load(); v != nil {
		v.outdated.Store(true)
	}
}

// publish replaces the view of a part. The caller holds the mutex of the Index.
func (p *part) publish(l *listing, version Version) {
	v := &view{listing: l, version: version}
	for _, key := range slices.Sorted(maps.Keys(p.added)) {
		v.added = append(v.added, p.added[key].Object)
	}
	p.view.Store(v)
}
