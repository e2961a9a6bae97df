// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/node/publish/pace"
	"example.io/coredump/pkg/util/duration"
)

const (
	// outagePause is the shortest pause while the previous record waits for the store. More records
	// would only use up maxWaiting.
	outagePause = 10 * time.Minute
	// sharedFor is the time after a crash in which other crashes of its container continue its
	// loop. A container can alternate between stacks, and some of its crashes keep their core.
	sharedFor = time.Hour
)

// clock returns the time for the pace. Tests replace it.
var clock = time.Now

// collection contains the crashes of a series since its last record. The zero value is empty, and
// has the whole budget.
type collection struct {
	loop pace.Loop
	// open is true while there is a file.
	open bool
	// crashed is the time at which the last crash was added.
	crashed time.Time
	// last is the name of the last record, which was made at recorded.
	last     string
	recorded time.Time
}

// after returns the collection after f has become a record with all crashes so far. It states in f
// how long the next ones wait.
func (c collection) after(f *file, now time.Time) collection {
	delay := c.loop.Recorded(now)
	f.Crash.Status.RepeatDelaySeconds = int32(delay.Seconds())
	if delay > pace.MinDelay {
		f.Crash.Status.RepeatsDueTime = new(metav1.NewTime(now.Add(delay)))
	}
	return collection{loop: c.loop, crashed: c.crashed, last: f.name(recordSuffix), recorded: now}
}

// continueLoops notes a crash in the loops of its container. The caller holds r.mu.
func (r *Recorder) continueLoops(container string, now time.Time) {
	for key, c := range r.collections {
		if key.container == container && now.Sub(c.crashed) < sharedFor {
			c.loop.Crashed(now)
		}
	}
}

// due returns the time from which the next record is allowed. The caller holds r.mu.
func (r *Recorder) due(c *collection) time.Time { return duration.Later(c.loop.Due(), r.outageEnd(c)) }

// outageEnd returns the end of outagePause, or the zero time. The caller holds r.mu.
func (r *Recorder) outageEnd(c *collection) time.Time {
	if r.waiting[c.last] {
		return c.recorded.Add(outagePause)
	}
	return time.Time{}
}

// canEnd reports whether a new series can replace a collection without exceeding a limit. The
// caller holds r.mu.
func (r *Recorder) canEnd(c *collection, now time.Time) bool {
	hasSpace := !c.open || len(r.waiting) < maxWaiting
	return hasSpace && c.loop.Rested(now) && !now.Before(r.outageEnd(c))
}

// untilDue returns the time until the next open collection becomes due, but at most limit. It
// ignores those that were due before since: they have failed, or wait for space.
func (r *Recorder) untilDue(since time.Time, limit time.Duration) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.collections {
		if due := r.due(c); c.open && due.After(since) {
			limit = min(limit, time.Until(due))
		}
	}
	return limit
}
