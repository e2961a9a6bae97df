// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
)

// evidence is what the crashes of a group and the versions of its workload prove about a bug.
// Versions that were withdrawn prove no time. Missing facts only make the times shorter.
type evidence struct {
	use
	// suspect counts the crashes of withdrawn versions, and of the current one unless it crashed
	// before its rollout. earlier counts the others.
	earlier, suspect int64
	// days is the number of days on which other versions crashed, and streak the most in a row.
	days, streak int
	// between is the mean time between the crashes.
	between time.Duration
	// loops reports whether the bug can be a crash loop.
	loops bool
	// observed is the time since which crashes are recorded, and watched the time from then to the
	// current rollout, without that of a withdrawn version.
	observed time.Time
	watched  time.Duration
}

func (t *Timeline) evidence(g *v1alpha1.CrashGroup) *evidence {
	e := &evidence{}
	// Groups that the plugin counts itself have no UID. Their server keeps no history, however long
	// it runs.
	if g.UID != "" && g.Status.ObservedTime != nil {
		e.observed = g.Status.ObservedTime.Time
	}
	started := t.Current.Started
	began := duration.Later(started, e.observed) // of the current pods, as far as they were observed
	var withdrawn time.Duration                  // the longest time for which such a version crashed
	for _, v := range g.Status.Versions {
		switch {
		case v.Revision == t.Current.Revision && !v.FirstTime.Time.Before(started):
			e.suspect += v.Count
			began = duration.Later(began, Began(&v))
		case t.withdrawn(&v):
			e.suspect += v.Count
			withdrawn = max(withdrawn, v.LastTime.Sub(v.FirstTime.Time))
		default:
			e.earlier += v.Count
		}
	}
	e.watched = started.Sub(e.observed) - withdrawn
	e.use = t.sumRuns(g.Status.Versions)
	// The current version alone proves no day, because its rollout erases the trace of a rollback.
	e.days, e.streak = t.countDays(&g.Status, 1, time.Time{})
	switch {
	case e.earlier > 0:
		e.between = min(max(e.ran, time.Duration(e.days-1)*Trial), e.watched) / time.Duration(e.earlier)
	case e.suspect > 1:
		e.between = t.now.Sub(began) / time.Duration(e.suspect)
	default:
		e.between = frequent
	}
	e.loops = t.canLoop(e, g.Status.Versions)
	return e
}

// canLoop reports whether the crashes are as frequent as a crash loop of all current pods, in total
// or in one version. A crash loop that stops a rollout keeps the pods as few as they were before.
// It also reports true if the only earlier run was before the records, and its rate is unknown.
func (t *Timeline) canLoop(e *evidence, crashed []v1alpha1.CrashVersion) bool {
	const enough = 12 // crashes, an hour of a crash loop
	limit := loop / time.Duration(max(t.Pods, 1))
	unwatched := e.earlier == 0 && t.Current.Created.Before(e.observed) && t.Current.Started.After(e.observed)
	return unwatched || e.between < limit || slices.ContainsFunc(crashed, func(v v1alpha1.CrashVersion) bool {
		return v.Count >= enough && meanTime(&v) < limit
	})
}

// countDays returns the number of days with a least number of crashes before the current rollout,
// and the most of them in a row. The days end at last, or with the last crash of another version if
// that is later.
func (t *Timeline) countDays(s *v1alpha1.CrashGroupStatus, least int64, last time.Time) (count, longest int) {
	days := slices.DeleteFunc(slices.Clone(s.Days), func(d v1alpha1.CrashDay) bool { return d.Count < least })
	for _, v := range s.Versions {
		if t.withdrawn(&v) {
			days = slices.DeleteFunc(days, func(d v1alpha1.CrashDay) bool {
				return date(v.FirstTime.Time) <= d.Date && d.Date <= date(v.LastTime.Time)
			})
		} else if v.Revision != t.Current.Revision {
			last = duration.Later(last, v.LastTime.Time)
		}
	}
	var streak int
	var tomorrow string
	for _, d := range days {
		if day, _ := time.Parse(time.DateOnly, d.Date); !day.After(last) && !day.After(t.Current.Started) {
			if d.Date != tomorrow {
				streak = 0
			}
			streak++
			tomorrow = date(day.AddDate(0, 0, 1))
			count++
			longest = max(longest, streak)
		}
	}
	return count, longest
}

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }
