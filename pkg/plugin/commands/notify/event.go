// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/pkg/util/duration"
)

const (
	// window is the time for which an event is reported. It is shorter than the 4 hours after which
	// Alertmanager repeats a message by default.
	window = time.Hour
	day    = 24 * time.Hour
	// quarter is the time in which the events of a namespace are one incident.
	quarter = 15 * time.Minute
)

// reason is the annotation that says why a group is reported.
type reason string

const (
	isNew     reason = "new"
	uncertain reason = "uncertain"
	returned  reason = "returned"
	worse     reason = "worse"
)

// period says how exactly the beginning of an event is known. Groups count their crashes by day.
type period string

const (
	hourly period = "hour"
	daily  period = "day"
)

// event is news about a group.
type event struct {
	*v1alpha1.CrashGroup
	reason reason
	start  time.Time
	period period
	// remark is a sentence that explains the reason, or "".
	remark string

	// loopBegan is the first failure of the crash loop that the event reports, or the zero time.
	// onlyLoop is true if that loop is the news, and start is the failure that has proven it.
	loopBegan time.Time
	onlyLoop  bool
	// slow is true if that loop is only a crashloop.History.Repetition of a new version.
	slow bool
	// version is the result of workload.version for the first crash. again is true if the container
	// of that version had another loop in the same quarter.
	version string
	again   bool
	// plain is true for an exit outside a Job that has no stack, signal, OOM kill or loop.
	plain bool
	// verdict, recent and failedPods are from its rollout.Judgment.
	verdict    rollout.Verdict
	recent     string
	failedPods int
}

// incident returns the quarter of an hour in which the event began, such as 2026-12-23T14:15Z. A
// second outage in that quarter is 2026-12-23T14:15Z+1.
func (e event) incident() string {
	name := e.start.UTC().Truncate(quarter).Format("2006-01-02T15:04Z")
	if e.again {
		name += "+1"
	}
	return name
}

// key identifies the alert of the event within its namespace.
func (e event) key() string {
	switch {
	case e.slow:
		return e.Name + " slow"
	case e.onlyLoop:
		return e.Name + " " + e.incident() + " " + e.version
	case e.plain:
		return e.Name + " plain"
	}
	return e.Name
}

// isBadVersion reports whether the event is about a rollout, and not about an outage or an old bug.
func (e event) isBadVersion() bool { return e.verdict == rollout.Blamed || e.slow }

func newEvent(g *v1alpha1.CrashGroup, why reason, start time.Time, p period, remark string) event {
	return event{CrashGroup: g, reason: why, start: start, period: p, remark: remark}
}

func (e event) end() time.Time {
	if e.period == daily {
		return e.start.Add(day + window)
	}
	return e.start.Add(window)
}

// eventOf returns the event of a group in the last day, if it has one. Events that have ended still
// count for the limits. w is nil if the cluster knows no versions of the workload.
func eventOf(g *v1alpha1.CrashGroup, all []v1alpha1.CrashGroup, w *rollout.Workload, now time.Time) (event, bool) {
	s := &g.Status
	if len(s.Versions) == 0 || now.Sub(s.LastTime.Time) > day || crashgroup.IsShared(g.Spec.Workload) || s.DuringStop {
		return event{}, false
	}
	if e, ok := returnWithRollout(g, w, now); ok {
		return e, true
	}
	// On the next two days, the trend would report the same crashes again.
	if i := crashgroup.WorseVersion(s); i > 0 && now.Sub(s.Versions[i].FirstTime.Time) < 3*day {
		present := sinceVersion(g, i, w, now)
		return newEvent(present, worse, present.Status.FirstTime.Time, hourly, "It was rare in earlier versions."), true
	}
	first := g.CreationTimestamp.Time // unlike firstTime, it is not inherited from a related group
	continuesOther := s.FirstTime.Time.Before(first) && !s.PastUncertain
	if now.Sub(first) < day && !continuesOther {
		proven, doubt := crashgroup.Novelty(g, all, now)
		if doubt != "" {
			remark := "It is uncertain whether this crash is new, because " + doubt + "."
			return newEvent(g, uncertain, first, hourly, remark), true
		}
		return newEvent(g, isNew, first, hourly, ""), proven
	}
	today := s.LastTime.Truncate(day)
	if quiet := crashgroup.QuietBefore(s); quiet > 0 {
		return newEvent(g, returned, today, daily, "It had been quiet for "+duration.Words(quiet)+"."), true
	}
	trend := crashgroup.TrendOf(s, s.LastTime.Time)
	return newEvent(g, worse, today, daily, trend.String()+"."), crashgroup.BecameWorse(s)
}

// returnWithRollout finds a version of the last day at whose first crash the group had ended.
func returnWithRollout(g *v1alpha1.CrashGroup, w *rollout.Workload, now time.Time) (event, bool) {
	s := &g.Status
	if w == nil {
		return event{}, false
	}
	if retried(g, w) && now.Sub(w.Current.Started) < day {
		return newEvent(g, returned, w.Current.Started, hourly, "A version with this crash was rolled out again."), true
	}
	for i := len(s.Versions) - 1; i > 0 && now.Sub(s.Versions[i].FirstTime.Time) < day; i-- {
		start := s.Versions[i].FirstTime.Time
		past := crashgroup.WithVersions(g, s.Versions[:i], s.Incidents-1)
		quiet := start.Sub(past.Status.LastTime.Time)
		w.UpdateClaims([]*v1alpha1.CrashGroup{past}, start)
		if quiet > window && crashgroup.Assess(past, start).State == crashgroup.Ended {
			present := sinceVersion(g, i, w, now)
			return newEvent(present, returned, start, hourly, "It had been quiet for "+duration.Words(quiet)+"."), true
		}
	}
	return event{}, false
}

// sinceVersion returns a group with only the crashes since its version i, so that it names what
// that rollout changed. w can be nil.
func sinceVersion(g *v1alpha1.CrashGroup, i int, w *rollout.Workload, now time.Time) *v1alpha1.CrashGroup {
	present := crashgroup.WithVersions(g, g.Status.Versions[i:], 1)
	if w != nil {
		w.UpdateClaims([]*v1alpha1.CrashGroup{present}, now)
	}
	return present
}

// retried reports whether the current rollout has brought back a version that gate stops.
func retried(g *v1alpha1.CrashGroup, w *rollout.Workload) bool {
	s := &g.Status
	if w.Current == nil || w.Current.First == w.Current.Number || s.Workload == nil || !s.Workload.Introduced {
		return false
	}
	before := w.Current.Started.Add(-window)
	crashedBefore := func(v v1alpha1.CrashVersion) bool {
		return v.Revision == w.Current.Revision && v.FirstTime.Time.Before(before)
	}
	continued := func(v v1alpha1.CrashVersion) bool {
		return v.Revision != w.Current.Revision && v.LastTime.After(before)
	}
	return slices.ContainsFunc(s.Versions, crashedBefore) && !slices.ContainsFunc(s.Versions, continued)
}
