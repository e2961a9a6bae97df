// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashloop

import (
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/util/duration"
)

const (
	// Horizon is the age of the oldest records that matter. gc does not thin them out.
	Horizon = crashgroup.AllStoredFor
	// usualCrashes on each of the two previous days make a group usual.
	usualCrashes = 10
)

// History contains the series of a workload, sorted by their first failures.
type History struct {
	Series []*Series
	// Records are the records from which the history was built.
	Records []v1alpha1.PodCrash
	// since is the time from which no failure is missing.
	since time.Time
}

// New returns the history in the records of a workload, which must be complete since a time. groups
// are the groups of the workload. The history refers to the records.
func New(records []v1alpha1.PodCrash, since time.Time, groups []*v1alpha1.CrashGroup, now time.Time) *History {
	usual := map[string]bool{}
	for _, g := range groups {
		usual[g.Name] = IsUsual(g, now)
	}
	type source struct {
		container
		usual bool
	}
	failures := map[source][]Failure{}
	for i := range records {
		if s := &records[i].Spec; s.Process.HasGroup() && !s.Process.DuringStop() {
			all := failuresOf(&records[i])
			key := source{all[0].container(), usual[all[0].Group]}
			failures[key] = append(failures[key], all...)
		}
	}
	h := &History{Records: records, since: since}
	for key, all := range failures {
		h.Series = append(h.Series, split(all, key.usual, since)...)
	}
	slices.SortFunc(h.Series, func(a, b *Series) int {
		return cmp.Or(a.First().Time.Compare(b.First().Time), cmp.Compare(a.First().Record.Name, b.First().Record.Name))
	})
	return h
}

// IsUsual reports whether a group has crashed often on each of the two previous days, in UTC.
func IsUsual(g *v1alpha1.CrashGroup, now time.Time) bool {
	often := func(days int) bool {
		date := now.UTC().AddDate(0, 0, -days).Format(time.DateOnly)
		return slices.ContainsFunc(g.Status.Days, func(d v1alpha1.CrashDay) bool {
			return d.Date == date && d.Count >= usualCrashes
		})
	}
	return often(1) && often(2)
}

// Repetition returns the first and the third failure in a group of the container that was first to
// fail three times, however slowly. A container that has worked in between counts from there.
// found is false if there is none, or if such failures can have begun before the records.
func (h *History) Repetition(g *v1alpha1.CrashGroup) (first, third Failure, found bool) {
	failures := map[container][]Failure{}
	for _, s := range h.Series {
		c := s.First().container()
		if s.Worked {
			delete(failures, c)
		}
		for _, f := range s.Failures {
			if f.Group != g.Name {
				continue
			}
			if !g.Status.FirstTime.After(h.since) && f.Time.Sub(h.since) <= Horizon/2 {
				return Failure{}, Failure{}, false
			}
			failures[c] = append(failures[c], f)
			earliest := !found || f.Time.Before(third.Time)
			if len(failures[c]) == crashversion.LoopFailures && earliest {
				first = failures[c][0]
				third = f
				found = true
			}
		}
	}
	return first, third, found
}

// IsSteady reports whether the history consists of loops of one group, and none of its failures can
// still become the beginning of another loop. That loop then needs crashversion.LoopFailures
// further failures.
func (h *History) IsSteady(group string) bool {
	other := func(f Failure) bool { return f.Group != group }
	for _, s := range h.Series {
		mayRelapse := provenRun(s.Failures, len(s.Failures)-1) >= workingRun
		if !s.IsLoop() || mayRelapse || slices.ContainsFunc(s.Failures, other) {
			return false
		}
	}
	return len(h.Series) > 0
}

// Episode contains series that overlap in time, sorted by their first failures.
type Episode struct {
	Series []*Series
	// Until is the time from which a failure no longer continues any of the series.
	Until time.Time
	// Cut is true if the episode can have begun before the records.
	Cut bool
}

// First returns the first failure.
func (e *Episode) First() Failure { return e.Series[0].First() }

// Episodes joins the series for which a function returns true. It returns the oldest first.
func (h *History) Episodes(include func(*Series) bool) (all []*Episode) {
	var e *Episode
	var overdue time.Time // a loop has ended with its pod, or it has recovered
	for _, s := range h.Series {
		if !include(s) {
			continue
		}
		if first := s.First(); !first.Time.Before(overdue) {
			e = &Episode{Cut: !s.Worked && first.Time.Sub(h.since) < crash.LoopEndsAfter}
			all = append(all, e)
		}
		e.Series = append(e.Series, s)
		e.Until = duration.Later(e.Until, s.until)
		overdue = duration.Later(overdue, s.overdue())
	}
	return all
}
