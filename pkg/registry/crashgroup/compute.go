// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"context"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/util/budget"
)

const (
	// claimInterval is the time after which the server decides again in which versions a bug began
	// and ended. A long time without a crash can prove that.
	claimInterval = time.Hour
	// cacheSize limits the memory for computed groups, and shortSize that for groups that are ready
	// to be sent, in bytes. 100 groups need about 100 KB and 400 KB.
	cacheSize, shortSize = 32 << 20, 96 << 20
)

// part identifies the groups of a namespace. If it has a workload, the groups of its neighbors lack
// the newest crashes, and must not be served.
type part struct {
	namespaceID
	workload string
}

// compute returns the groups of a namespace for a request with a scope. It counts them again if
// its crashes have changed. poll is true for watches.
func (r *Reader) compute(ctx context.Context, scope storage.Scope, ns namespaceID, t claimTimes, poll bool) (*computed, error) {
	memory := r.budget.Begin(scope.Namespace)
	defer memory.Release()
	reader := r.history.WithMemory(memory)
	list := reader.List
	if poll {
		list = reader.Poll
	}
	l, err := list(ctx, ns.name, ns.uid)
	if err != nil {
		return nil, err
	}
	return r.computeListed(ctx, part{ns, scope.Workload}, l, t, memory)
}

// computeListed is the part of compute after the list. memory is the reservation of l.
func (r *Reader) computeListed(ctx context.Context, p part, l *history.Listing, t claimTimes, memory *budget.Reservation) (*computed, error) {
	version := l.Version()
	claimed := t.now.String() + t.since.String()
	if known, _ := r.cache.Get(p); known.isCurrent(version, claimed) {
		return known, nil
	}
	unlock, err := r.lock(ctx, p)
	if err != nil {
		return nil, err
	}
	defer unlock()
	known, _ := r.cache.Get(p)
	if known.isCurrent(version, claimed) { // computed in the meantime
		return known, nil
	}
	var groups []*v1alpha1.CrashGroup
	if known != nil && known.version == version { // only the time has changed
		groups, err = known.decode(ctx, memory)
	} else {
		groups, err = count(ctx, l, p.workload)
	}
	if err != nil {
		return nil, err
	}
	crashgroup.UpdateClaims(groups, nil, t.since, t.now)
	computed, err := newComputed(version, claimed, p, groups, t.now)
	if err == nil {
		r.cache.Add(p, computed, computed.size())
	}
	return computed, err
}

// count reads and counts the crashes of a namespace; see history.Listing.Groups.
func count(ctx context.Context, l *history.Listing, workload string) ([]*v1alpha1.CrashGroup, error) {
	counted, err := l.Groups(ctx, workload)
	return crashgroup.Publish(counted), err
}

// lock waits until no other request computes a part. Other parts do not wait for a slow one.
func (r *Reader) lock(ctx context.Context, p part) (unlock func(), _ error) {
	done := make(chan struct{})
	for {
		other, busy := r.computing.LoadOrStore(p, done)
		if !busy {
			return func() {
				r.computing.Delete(p)
				close(done)
			}, nil
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
