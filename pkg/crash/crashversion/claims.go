// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

import (
	"math"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
)

// maxChance is the highest accepted probability that a difference between versions is an accident.
const maxChance = 0.1

// soon is the time after the beginning of a rollout in which a first crash is evidence against it.
const soon = 15 * time.Minute

// StartPeriod limits the advice to roll back: a failure within this time of the start of a pod
// counts as beginning with that pod, and so does a pod within this time of its rollout.
const StartPeriod = 5 * time.Minute

// SetClaims sets the versions that introduced and repaired the bug of a group, if its crashes prove
// them. The group must have a version and status.observedTime. No version is blamed unless canBeNew
// returns true. With repeatsWait, the time since the last crash proves nothing yet.
func (t *Timeline) SetClaims(g *v1alpha1.CrashGroup, canBeNew func() bool, repeatsWait bool) {
	s := &g.Status
	b := t.bug(s)
	names := func(i int) (field, display string) { return t.fieldName(i, g), t.name(i, s.Versions[0].Image) }
	if t.isNew(b, s) && canBeNew() {
		s.NewIn, s.NewInDisplayName = names(b.first)
	}
	back := t.rollback(b.last)
	if back < 0 {
		back = t.current() // Argo Rollouts aborts without a new number
	}
	switch {
	case b.running:
	case s.NewIn != "" && 0 <= back && back < b.first:
		s.EndedWith, s.EndedWithDisplayName = names(back)
	case !repeatsWait && t.hasEnded(b, s):
		s.EndedWith, s.EndedWithDisplayName = names(b.last + 1)
	}
}

// Precedes reports whether group a has crashed in an older version than group b.
func (t *Timeline) Precedes(a, b *v1alpha1.CrashGroup) bool {
	return t.bug(&a.Status).first < t.bug(&b.Status).first
}

// bug is the time in which versions with a bug ran.
type bug struct {
	first, last int // indexes of the versions that crashed
	end         time.Time
	running     bool // at least one of them has pods
}

func (t *Timeline) bug(s *v1alpha1.CrashGroupStatus) bug {
	b := bug{first: len(t.periods)}
	for _, v := range s.Versions {
		i := t.indexOf(&v)
		b.first = min(b.first, i)
		b.last = max(b.last, i)
		b.end = duration.Later(b.end, t.periods[i].seen)
		b.running = b.running || t.periods[i].Running
	}
	switch {
	case t.rollback(b.last) >= 0 && !b.running: // it had ended before the next version began
	case b.last+1 < len(t.periods):
		b.end = duration.Later(b.end, t.periods[b.last+1].start)
	case b.running || t.current() < 0:
		b.end = t.now
	}
	return b
}

// isNew reports whether the version before the first one that crashed lacks the bug. If the crashes
// began long after the start of that version, they have another reason, such as an outage.
func (t *Timeline) isNew(b bug, s *v1alpha1.CrashGroupStatus) bool {
	if b.first == 0 {
		return false
	}
	version := t.periods[b.first]
	without := t.ranAlone(b.first-1, s.ObservedTime.Time)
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
func (t *Timeline) hasEnded(b bug, s *v1alpha1.CrashGroupStatus) bool {
	next := b.last + 1
	from := s.ObservedTime.Time
	start := duration.Earlier(s.FirstTime.Time, duration.Later(from, t.periods[b.first].start))
	return next < len(t.periods) &&
		differs(b.end.Sub(start), t.ranAlone(next, duration.Later(from, b.end)), s.Incidents) &&
		!differs(s.LastTime.Sub(start), t.periods[next].start.Sub(s.LastTime.Time), s.Incidents)
}

// differs reports whether n incidents are probably limited to a time for a reason, because there
// are none in another one. Without a reason, each incident would fall into the first time with the
// probability with/(with+without).
func differs(with, without time.Duration, n int64) bool {
	return without > 0 && math.Pow(float64(with)/float64(with+without), float64(n)) <= maxChance
}
