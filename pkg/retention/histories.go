// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

// historyInterval is the time between updates of the history of a namespace. It is also the time
// for which gc waits until it is known what became of the core of a crash.
const historyInterval = 24 * time.Hour

// manyRecords is the number of crash records from which gc lets the readers of a namespace omit the
// counted ones. pageRecords fill one page of a list. Each record can have two objects.
const manyRecords, pageRecords = history.ManyRecords / 2, storage.ManyRecords / 2

// Histories adds the crashes of the namespaces of a cluster to their histories; see package
// history.
type Histories struct {
	Bucket  storage.Bucket
	Cluster *Cluster
	// Policy determines which namespaces are thinned out, and which logs a Sweep removes.
	Policy Policy
	// Limits contains the time, the maximum age of a group, and the maximum number of IDs. The time
	// must precede Scan.
	Limits history.Limits
	// DryRun prevents all changes of the bucket.
	DryRun bool
	// Unreached is the number of namespaces for which Update or Sweep had no time.
	Unreached int
	// denied is true if the store does not allow gc to write any history.
	denied bool
}

// Update updates the history of each existing namespace once or twice a day, and after a new
// dump without a crash record, because only the history remembers such a crash after the dump. It
// also does so after a late record, which readers could miss. If there are many namespaces or
// crashes, it leaves some of the daily updates to the next runs. Each run updates the namespaces
// with more records than Limits.MaxRecordsPerGroup.
//
// In inv, Update marks the crash records that an earlier run has added to the history. Plan removes
// only those. It also marks the dumps that could not be added because of a temporary error. Plan
// keeps them.
//
// Update takes at most a third of the time of ctx, and one namespace a twelfth. If inv is Large, it
// only records since when crashes are counted.
//
// Update returns an error if the store denies access or does not respond. It logs other errors, and
// returns the number of namespaces that they concern.
func (h *Histories) Update(ctx context.Context, inv *Inventory) (failed int, err error) {
	all, records := h.namespaces(inv)
	limit := timeLeft(ctx) / 12
	beginning, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	late := countdown(3 * limit)
	if !h.DryRun {
		// Without the permission to write, this fails before anything is read.
		if err := history.Begin(beginning, h.Bucket, h.Cluster.UID, firstCrash(all), h.Limits); errors.Is(err, storage.ErrDenied) {
			h.denied = true
			return 0, err
		} else if err != nil {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to save since when crashes are counted; the next run tries again")
		}
	}
	if inv.Large {
		return 0, nil
	}
	writable := h.writable(beginning, all)
	turns := newTurns(len(all), records)
	var denied error
	for i, ns := range all {
		due := ns.due(h.Limits.Now) && turns.left() || ns.hasLateRecord()
		thins := h.thins(ns)
		if !due && !thins && len(ns.withoutRecord()) == 0 {
			continue
		}
		if late() {
			h.Unreached++
			if writable {
				ns.keepDumps(nil, h.Limits.Now)
			}
			continue
		}
		var n int
		slow, err := within(ctx, limit, func(ctx context.Context) (err error) {
			n, err = h.update(ctx, ns, due)
			return err
		})
		if slow {
			shuffle(all[i+1:])
		}
		if err == nil {
			if !thins {
				turns.succeeded(ns, n)
			}
			continue
		}
		turns.failed(n, all[i+1:])
		if h.endsRun(ctx, err) {
			return failed, err
		}
		if errors.Is(err, storage.ErrDenied) { // perhaps only for one object
			denied = err
			continue
		}
		klog.FromContext(ctx).Error(err, "[coredump] Failed to update the history of crashes; the next run tries again", "namespace", ns.Namespace)
		failed++
		if writable && !errors.Is(err, storage.ErrRefused) && (errors.Is(err, storage.ErrChanged) || errors.Is(err, storage.ErrUnavailable)) {
			ns.keepDumps(nil, h.Limits.Now)
		}
	}
	return failed, denied
}

// endsRun reports whether an error concerns all namespaces.
func (h *Histories) endsRun(ctx context.Context, err error) bool {
	down := errors.Is(err, storage.ErrUnavailable) && h.Bucket.Ping(ctx) != nil
	return down || ctx.Err() != nil || errors.Is(err, storage.ErrCredentials)
}

// firstCrash returns the time of the oldest crash record, or the zero time. Nodes have recorded all
// crashes since then, because gc removes only records that a history counts. Older dumps prove
// nothing, because most crashes have none.
func firstCrash(all []*namespace) (first time.Time) {
	for _, ns := range all {
		for i := range ns.Records {
			if t := ns.Records[i].Created(); first.IsZero() || t.Before(first) {
				first = t
			}
		}
	}
	return first
}

// writable reports whether the store has accepted a write within RemovalDelay. If it accepts none
// for days, it may be full. The limits of dumps must then apply. all is the result of namespaces.
func (h *Histories) writable(ctx context.Context, all []*namespace) bool {
	// After an update from a release without histories, only this object shows when the store last
	// accepted a write.
	written, err := history.NewReader(storage.NewDumps(h.Bucket)).Since(ctx, h.Cluster.UID, h.Limits.Now)
	if err != nil {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to read since when crashes are counted")
	}
	if n := len(all); n > 0 && all[n-1].last().LastModified.After(written) {
		written = all[n-1].last().LastModified
	}
	return h.Limits.Now.Sub(written) < RemovalDelay
}
