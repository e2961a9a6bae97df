// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"context"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/publish"
)

const (
	// maxWaiting limits the records that wait for the store, and maxCollections the collections.
	// Each has less than 20 KiB, or 80 KiB with a log. While the store is unavailable, further
	// crashes are only added to collections.
	maxWaiting, maxCollections = 1000, 1000
	// maxCores limits all waiting objects when another one would only say what became of a core. A
	// policy can allow dumps, but no records.
	maxCores = 2 * maxWaiting
)

// collect records a crash without a core, and removes its entry.
func (r *Recorder) collect(ctx context.Context, c *publish.Crash) error {
	f := newFile(c)
	now := clock()
	key, known := r.admit(seriesOf(c, f), now)
	if known == nil {
		recordsTotal.WithLabelValues("lost").Inc()
		klog.FromContext(ctx).V(2).Info("Removed a crash without a record, because too many wait for the store", "dump", c.Entry)
		return r.remove(c.Entry)
	}
	known.crashed = now
	r.continueLoops(key.container, now)
	isDue := !known.open && !now.Before(r.due(known))
	ownRecord := isDue || r.needsOwnLog(key, f, c, now)
	if ownRecord && len(r.waiting) < maxWaiting {
		if known.open {
			if err := r.flush(key, now); err != nil {
				return err
			}
		}
		f.Entries = []string{c.Entry}
		next := known.after(f, now)
		if err := r.addLog(key, f, c, &next.loop, now); err != nil {
			return err
		}
		if err := r.save(f.name(recordSuffix), f); err != nil {
			return err
		}
		r.counted[c.Entry] = true
		*known = next
		r.noteError(key, f, c, now)
		return r.remove(c.Entry)
	}
	all, err := r.extend(key, f, now)
	if err != nil {
		return err
	}
	loop := known.loop // changes only if the file is saved
	if all == f {
		if err := r.addLog(key, f, c, &loop, now); err != nil {
			return err
		}
	}
	if key.stack == "" {
		all.Crash.Status.Summary = &v1alpha1.CrashSummary{Problems: []string{"the container crashed with too many different stacks"}}
	}
	all.Entries = append(r.notRemoved(all.Entries), c.Entry)
	if err := r.save(key.file(), all); err != nil {
		return err
	}
	known.loop = loop
	r.noteError(key, f, c, now)
	if !known.open {
		known.open = true
		r.wake()
	}
	r.counted[c.Entry] = true
	return r.remove(c.Entry)
}

// extend returns the content of a collection with another crash.
func (r *Recorder) extend(key series, f *file, now time.Time) (*file, error) {
	if !r.collections[key].open {
		return f, nil
	}
	all, err := r.loadCollection(key)
	if err != nil {
		return nil, err
	}
	// Groups count the repeats without a time for the day of the last one.
	lacksTimes := all.Crash.Count() > v1alpha1.MaxRepeatTimes
	newDay := all.Crash.LastTime().UTC().Day() != f.Crash.LastTime().UTC().Day()
	if lacksTimes && newDay && len(r.waiting) < maxWaiting {
		return f, r.flush(key, now)
	}
	all.add(f)
	return all, nil
}

// add adds a repeat to a collection.
func (f *file) add(repeat *file) {
	status := &f.Crash.Status
	if status.Repeats == nil {
		status.Repeats = &v1alpha1.CrashRepeats{}
	}
	first := &f.Crash.Spec.Process
	next := &repeat.Crash.Spec.Process
	first.PodStopping = first.PodStopping && next.PodStopping
	first.Entered = first.Entered && next.Entered
	first.DumpMilliseconds = max(first.DumpMilliseconds, next.DumpMilliseconds)
	at := next.Time
	all := status.Repeats
	all.Count++
	if all.LastTime.Before(&at) {
		all.LastTime = at
	}
	if len(all.Times) < v1alpha1.MaxRepeatTimes {
		all.Times = append(all.Times, at)
	}
}

// notRemoved returns the entries that were counted, but could not be removed.
func (r *Recorder) notRemoved(entries []string) (left []string) {
	for _, entry := range entries {
		if r.counted[entry] {
			left = append(left, entry)
		}
	}
	return left
}
