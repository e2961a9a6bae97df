// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"context"
	"sync"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/budget"
)

// intervalsPerRequest is the average number of intervals between two requests that list records in
// the background. A larger bucket is therefore listed less often, at the same cost. The list after
// Clear is not limited by it.
const intervalsPerRequest = 3

// Freshness determines how current a view must be.
type Freshness int

const (
	// Recent requires the records that were in the journals an interval ago.
	Recent Freshness = iota
	// Checked requires the records that are in the journals now, which takes one request.
	Checked
	// Listed requires exactly the records that are in the bucket now, which takes a complete list.
	Listed
)

// Index keeps the keys of watched records in memory; see Records.View. It is safe for concurrent
// use.
type Index struct {
	store      storage.Bucket
	interval   time.Duration
	memory     *budget.Budget
	maxRecords int64 // see MaxRecords

	checking  chan struct{} // held during a check; protects positions
	positions map[string]position

	mu      sync.Mutex
	checked time.Time // end of the last check
	cleared time.Time // when a check last found that gc has removed journals
	lists   uint64    // number of successful lists
	parts   map[partKey]*part
	refused map[partKey]time.Time // see refuse
}

// NewIndex returns an empty Index, which checks the journals at the interval while it is used.
// memory is the budget of the server, or nil.
func NewIndex(b storage.Bucket, interval time.Duration, memory *budget.Budget) *Index {
	return &Index{
		store: b, interval: interval, checking: make(chan struct{}, 1), parts: map[partKey]*part{},
		memory: memory.Lasting(), maxRecords: MaxRecords(memory), refused: map[partKey]time.Time{},
	}
}

// UntilCheck returns the time after which a Recent view checks the journals again.
func (x *Index) UntilCheck() time.Duration {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.interval - time.Since(x.checked)
}

// Records selects the objects of an Index that a resource needs.
type Records struct {
	*Index
	// Crashes adds the crash records and the histories to the records of the dumps.
	Crashes bool
}

// View returns a bucket that lists the records of a namespace, or of all if it is empty, from
// memory. Its lists contain no other objects. It returns budget.ErrTooLarge if there are too many
// records; see MaxRecords.
func (r Records) View(ctx context.Context, namespace string, need Freshness) (storage.Bucket, Version, error) {
	requested := time.Now()
	// The first check must precede the first list. Otherwise, records between them would be
	// missing.
	if err := r.check(ctx, need == Checked); err != nil {
		return nil, Version{}, err
	}
	p := r.use(partKey{namespace, r.Crashes})
	v := p.view.Load()
	switch {
	case need == Listed || v == nil || v.outdated.Load():
		if err := r.list(ctx, p, requested); err != nil {
			return nil, Version{}, err
		}
		v = p.view.Load()
	case r.due(v) && v.replacing.CompareAndSwap(false, true):
		go func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), idleTime)
			defer cancel()
			if err := r.list(ctx, p, requested); err != nil {
				v.outdated.Store(true) // the next caller tries again, and gets the error
			}
		}()
	}
	return v, v.version, nil
}

// use returns a part, which the Index keeps for idleTime from now on.
func (x *Index) use(key partKey) *part {
	x.mu.Lock()
	defer x.mu.Unlock()
	if p := x.parts[key]; p != nil && p.expiry.Stop() {
		p.expiry.Reset(idleTime)
		return p
	}
	p := &part{partKey: key, memory: x.memory.Begin(key.namespace), listing: make(chan struct{}, 1), added: map[string]addedRecord{}}
	p.expiry = time.AfterFunc(idleTime, func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.drop(p)
	})
	x.parts[key] = p
	return p
}

// drop frees the memory of a part. The caller holds mu.
func (x *Index) drop(p *part) {
	p.expiry.Stop()
	p.memory.Release()
	if x.parts[p.partKey] == p {
		delete(x.parts, p.partKey)
	}
}

// due reports whether it is time to list the records of a view again.
func (x *Index) due(v *view) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	requests := 0
	for _, p := range x.parts {
		if other := p.view.Load(); other != nil {
			requests += other.requests
		}
	}
	return v.began.Before(x.cleared) || len(v.added) > maxAdded ||
		time.Since(v.began) > time.Duration(requests*intervalsPerRequest)*x.interval
}
