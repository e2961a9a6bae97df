// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/util/duration"
)

// maxChance is the highest accepted probability that a difference between versions is an accident.
const maxChance = 0.1

// soon is the time after the beginning of a rollout in which a first crash is evidence against it.
const soon = 15 * time.Minute

// UpdateClaims finds the versions that introduced and repaired each bug, and sets status.newIn,
// status.endedWith, status.observedTime and status.workload. It requires all groups of each
// workload, because other bugs show which versions ran. known contains the versions that the
// cluster knows, if any; all groups must then be of one workload. from is the time since which all
// crashes have been counted. If it is zero, that is the time of the first crash.
func UpdateClaims(groups []*v1alpha1.CrashGroup, known []KnownVersion, from, now time.Time) {
	workloads := map[string][]*v1alpha1.CrashGroup{}
	var first, merged time.Time // merged is the last time of a crash without a group
	for _, g := range groups {
		key := g.Namespace + "/" + g.Spec.Workload
		if v := g.Status.Versions; len(v) > 0 && v[0].Revision == "" { // such as a Job: the image is the version
			key += " " + repository(v[0].Image)
		}
		workloads[key] = append(workloads[key], g)
		if first.IsZero() || g.Status.FirstTime.Time.Before(first) {
			first = g.Status.FirstTime.Time
		}
		if g.Name == mergedName {
			merged = g.Status.LastTime.Time
		}
		now = duration.Later(now, g.Status.LastTime.Time)
	}
	if from.IsZero() {
		from = first
	}
	from = duration.Later(from, merged)
	exits := exitsRecordedSince(groups)
	for _, groups := range workloads {
		t := newTimeline(groups, known, from, now)
		for _, g := range groups {
			t.from = from
			if isExit(g) {
				g.Status.ExitsRecordedSince = exits
				t.from = duration.Later(from, exits.Time)
			}
			g.Status.ObservedTime = new(metav1.NewTime(t.from))
			t.updateClaims(g, groups)
			if continues(g, groups) { // an upgrade of the nodes repairs no bug
				g.Status.EndedWith = ""
			}
		}
	}
}

func (t *timeline) updateClaims(g *v1alpha1.CrashGroup, all []*v1alpha1.CrashGroup) {
	s := &g.Status
	s.NewIn = ""
	s.EndedWith = ""
	s.Workload = nil
	if len(s.Versions) == 0 {
		return
	}
	s.Workload = t.workload(g)
	if !crash.NamesBug(s.Frames) && !isExit(g) { // without names, each build has its own group
		return
	}
	b := t.bug(s)
	unnamed := func(o *v1alpha1.CrashGroup) bool { return CouldBe(g, o) && t.bug(&o.Status).first < b.first }
	if t.isNew(b, s) && !s.PastUncertain && !slices.ContainsFunc(all, unnamed) {
		s.NewIn = t.name(b.first, g)
	}
	back := t.rollback(b.last)
	if back < 0 {
		back = t.current() // Argo Rollouts aborts without a new number
	}
	switch {
	case b.running:
	case s.NewIn != "" && 0 <= back && back < b.first:
		s.EndedWith = t.name(back, g)
	case RepeatsWait(s.RepeatsDueTime, t.now): // the time since the last crash proves nothing yet
	case t.hasEnded(b, s):
		s.EndedWith = t.name(b.last+1, g)
	}
}

// bug is the time in which versions with a bug ran.
type bug struct {
	first, last int // indexes of the versions that crashed
	end         time.Time
	running     bool // at least one of them has pods
}

func (t *timeline) bug(s *v1alpha1.CrashGroupStatus) bug {
	b := bug{first: len(t.runs)}
	for _, v := range s.Versions {
		i := t.index[versionOf(&v).rollout()]
		b.first = min(b.first, i)
		b.last = max(b.last, i)
		b.end = duration.Later(b.end, t.runs[i].seen)
		b.running = b.running || t.runs[i].running
	}
	switch {
	case t.rollback(b.last) >= 0 && !b.running: // it had ended before the next version began
	case b.last+1 < len(t.runs):
		b.end = duration.Later(b.end, t.runs[b.last+1].start)
	case b.running || t.current() < 0:
		b.end = t.now
	}
	return b
}

// isNew reports whether the version before the first one that crashed lacks the bug. If the crashes
// began long after the start of that version, they have another reason, such as an outage.
func (t *timeline) isNew(b bug, s *v1alpha1.CrashGroupStatus) bool {
	if b.first == 0 {
		return false
	}
	version := t.runs[b.first]
	without := t.time(b.first-1, time.Time{})
	// A crash loop is a single incident. What its first crash has proven stays true while it lasts.
	wait := s.FirstTime.Sub(version.after)
	if 0 <= wait && wait <= soon && differs(max(wait, time.Minute), without, 1) {
		return true
	}
	return differs(b.end.Sub(version.after), without, s.Incidents) &&
		!differs(t.now.Sub(s.FirstTime.Time), s.FirstTime.Sub(version.start), s.Incidents)
}

// hasEnded reports whether the version after the last one that crashed lacks the bug. If the
// crashes ended long before the start of that version, they have another reason.
func (t *timeline) hasEnded(b bug, s *v1alpha1.CrashGroupStatus) bool {
	next := b.last + 1
	start := duration.Earlier(s.FirstTime.Time, duration.Later(t.from, t.runs[b.first].start))
	return next < len(t.runs) && differs(b.end.Sub(start), t.time(next, b.end), s.Incidents) &&
		!differs(s.LastTime.Sub(start), t.runs[next].start.Sub(s.LastTime.Time), s.Incidents)
}

// differs reports whether n incidents are probably limited to a time for a reason, because there
// are none in another one. Without a reason, each incident would fall into the first time with the
// probability with/(with+without).
func differs(with, without time.Duration, n int64) bool {
	return without > 0 && math.Pow(float64(with)/float64(with+without), float64(n)) <= maxChance
}
