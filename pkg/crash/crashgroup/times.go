// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"math/bits"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
)

// firstCrash is earlier than the first crash that was stored. Nodes without a battery for their
// clock begin with the year 1970.
var firstCrash = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

// Moment is a number of crashes at a time, in UTC and whole seconds.
type Moment struct {
	At    time.Time
	Count int64
}

// Moments returns the times of a crash and its repeats. If the record does not contain all of them,
// the others are distributed evenly until the last one.
func Moments(c *v1alpha1.PodCrash) []Moment {
	stored := storedTime(c)
	all := []Moment{{crashTime(c.Spec.Process.Time, stored), 1}}
	r := c.Status.Repeats
	if r == nil || r.Count <= 0 {
		return all
	}
	last := crashTime(r.LastTime, stored)
	known := r.Times[:min(int64(len(r.Times)), r.Count)]
	from := all[0].At
	for _, t := range known {
		at := crashTime(t, stored)
		all = append(all, Moment{at, 1})
		from = duration.Later(from, at)
	}
	more := r.Count - int64(len(known))
	if more == 0 {
		return all
	}
	last = duration.Later(from, last)
	steps := min(more, int64(last.Sub(from)/time.Hour)+1, 24*v1alpha1.MaxGroupDays)
	step := last.Sub(from) / time.Duration(steps)
	for i := range steps {
		m := Moment{last.Add(-step * time.Duration(i)).Truncate(time.Second), more / steps}
		if i < more%steps {
			m.Count++
		}
		all = append(all, m)
	}
	return all
}

// crashTime returns the time of a crash. If the clock of the node was obviously wrong, it returns
// the time at which the record was stored.
func crashTime(t metav1.Time, stored time.Time) time.Time {
	if !stored.IsZero() && (t.After(stored) || t.Time.Before(firstCrash)) {
		return stored
	}
	return t.UTC().Truncate(time.Second)
}

// storedTime returns the time at which the record of a crash was stored, or the zero time if it is
// unknown. See storage.Object.ResourceVersion.
func storedTime(c *v1alpha1.PodCrash) time.Time {
	ns, err := strconv.ParseInt(c.ResourceVersion, 10, 64)
	if stored := time.Unix(0, ns).UTC().Truncate(time.Second); err == nil && stored.After(firstCrash) {
		return stored
	}
	return time.Time{}
}

// repeatsDue returns status.repeatsDueTime of a crash, or nil. If the clock of the node was ahead,
// the delay begins at the time at which the record was stored.
func repeatsDue(c *v1alpha1.PodCrash) *metav1.Time {
	if c.Status.RepeatsDueTime == nil {
		return nil
	}
	made := metav1.NewTime(c.RepeatsDue().Add(-c.RepeatDelay()))
	return new(metav1.NewTime(crashTime(made, storedTime(c)).Add(c.RepeatDelay())))
}

// RepeatsWait reports whether an old crash loop can have repeats that still wait on its node. due
// is status.repeatsDueTime of a crash or a group.
func RepeatsWait(due *metav1.Time, now time.Time) bool {
	const tolerance = time.Minute // for caches, and for clocks that differ
	return due != nil && now.Before(due.Add(tolerance))
}

// incidents counts the hours with a crash that do not follow another one. Crashes of a loop are not
// independent of each other. Whole hours, instead of the time between two crashes, are the same in
// whatever order crashes are counted.
func incidents(days []v1alpha1.CrashDay, hours map[string]uint32) (n int64) {
	var next string    // day after the previous one in days
	var carried uint32 // 1 if its last hour had a crash
	for _, d := range days {
		if d.Date != next {
			carried = 0
		}
		h := hours[d.Date]
		n += int64(bits.OnesCount32(h &^ (h<<1 | carried)))
		carried = h >> 23 & 1
		if day, err := time.Parse(time.DateOnly, d.Date); err == nil {
			next = day.AddDate(0, 0, 1).Format(time.DateOnly)
		}
	}
	return n
}
