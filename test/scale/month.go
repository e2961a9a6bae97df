// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"context"
	"time"

	"example.io/coredump/pkg/storage/history"
)

const (
	// gcInterval is the time between the runs of gc in the chart.
	gcInterval = time.Hour
	// lastRuns is the number of runs of gc in FastForward.
	lastRuns = 2
	// lastRecords and lastIDs are the numbers of records and IDs of each pod with which FastForward
	// begins. They must exceed what gc keeps.
	lastRecords, lastIDs = 24, 488
	// lastJobs and lastJobIDs are the same for each CronJob.
	lastJobs, lastJobIDs = 104, 2900
)

// Simulate returns the bucket at the time end, just before a run of gc. gc has run with the flags
// each hour since the first crash.
func Simulate(ctx context.Context, c *Cluster, end time.Time, flags []string) (*Bucket, error) {
	b := newBucket(c, currentPace, end)
	var age time.Duration
	for _, l := range b.all {
		l.fill(0)
		age = max(age, l.Age)
		for _, k := range b.dumps(l) {
			if _, err := b.putDump(ctx, l, k); err != nil {
				return nil, err
			}
		}
	}
	return b, b.runHourly(ctx, b, int(age/gcInterval), flags)
}

// FastForward is a quicker Simulate for flags with a --max-records-per-group of up to 20.
func FastForward(ctx context.Context, c *Cluster, end time.Time, flags []string) (*Bucket, error) {
	b := newBucket(c, currentPace, end)
	for _, l := range b.all {
		saved := b.end.Add(-(lastRuns + 1) * gcInterval)
		if l.Interval != BackOff {
			saved = saved.Add(-l.turn(Day))
		}
		n := len(l.written(0, saved))
		records := lastRecords
		ids := lastIDs
		if l.CronJobs {
			records = lastJobs
			ids = lastJobIDs
		}
		l.fill(n - records)
		if err := b.putPast(ctx, l, past{saved: saved, counted: saved, firstID: n - ids}); err != nil {
			return nil, err
		}
	}
	return b, b.runHourly(ctx, b, lastRuns, flags)
}

// Unthinned returns the bucket that release 5eb836a2 has left at the time end, just before a run of
// gc. It has all records. A history is up to 12 hours old, and counts only the oldest records if it
// is full.
func Unthinned(ctx context.Context, c *Cluster, end time.Time) (*Bucket, error) {
	b := newBucket(c, releasedPace, end)
	for _, l := range b.all {
		l.fill(0)
		saved := b.end.Add(l.turn(Day/2) - Day/2)
		p := past{saved: saved, counted: saved}
		if full := releasedIDs - len(dumpAges); len(l.records) > full && l.storedAt(l.records[full]).Before(saved) {
			p.counted = l.storedAt(l.records[full]).Add(-time.Second)
		}
		if err := b.putPast(ctx, l, p); err != nil {
			return nil, err
		}
	}
	b.clock.Store(b.end.Add(-gcInterval).Unix())
	if err := history.Begin(ctx, b, c.UID, b.end.Add(-Month), history.Limits{MaxAge: 365 * Day}); err != nil {
		return nil, err
	}
	return b, b.Advance(ctx, b.end)
}

// turn spreads the updates of the histories over the runs in a period.
func (l *loops) turn(period time.Duration) time.Duration {
	return time.Duration(l.number) * gcInterval % period
}
