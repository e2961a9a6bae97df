// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/crashloop"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/pkg/util/duration"
)

// A loop of usual crashes is news if it is proven within sudden, or if it follows a longRun. For
// a core, only the history shows that run, so it must fit into the history together with the loop.
const (
	sudden  = time.Minute
	longRun = crashloop.Horizon - 30*time.Minute
)

// workload is what notify has read about a workload.
type workload struct {
	groups []*v1alpha1.CrashGroup
	// versions is nil if the cluster knows none. history is empty if no loop can have begun.
	versions *rollout.Workload
	history  *crashloop.History
	now      time.Time
}

func isJob(g *v1alpha1.CrashGroup) bool {
	return strings.HasPrefix(g.Spec.Workload, "job/") || strings.HasPrefix(g.Spec.Workload, "cronjob/")
}

// hasOldLoop reports whether a group is in a loop that is older than an hour, and whether it has
// had no new version in that time. Nodes set repeatsDueTime only in such a loop.
func hasOldLoop(g *v1alpha1.CrashGroup, now time.Time) bool {
	s := &g.Status
	isNew := func(v v1alpha1.CrashVersion) bool { return now.Sub(v.FirstTime.Time) < window }
	return s.LastTime.Before(s.RepeatsDueTime) && !slices.ContainsFunc(s.Versions, isNew)
}

// canBeginLoop reports whether a loop can have begun in a group within the window.
func canBeginLoop(g *v1alpha1.CrashGroup, now time.Time) bool {
	recent := now.Sub(g.Status.LastTime.Time) < window
	restarts := !isJob(g) && !crashgroup.IsShared(g.Spec.Workload) && !g.Status.DuringStop
	return recent && restarts && !hasOldLoop(g, now)
}

// events returns the events of the groups and of the loops, with their verdicts. A loop and the
// news of its group are one event. all contains at least the groups of the workload.
func (w *workload) events(all []v1alpha1.CrashGroup, sent map[string]alert) (events []event) {
	loops := w.loopEvents(sent)
	for _, g := range w.groups {
		if w.versions != nil && retried(g, w.versions) {
			w.correctStart(g)
		}
		e, ok := eventOf(g, all, w.versions, w.now)
		if !ok {
			continue
		}
		// Other news appear only when a loop has had many crashes, after its own message.
		immediate := e.period == hourly && e.reason != worse
		e.version = w.version(e.Status.Versions[0].Revision)
		plainExit := crashgroup.IsPlainExit(g) && !isJob(g)
		looping := w.isLooping(g)
		if plainExit && immediate { // other new crashes have had a message at once
			loops = w.addSlowLoop(loops, e)
		}
		i := slices.IndexFunc(loops, func(l event) bool {
			sameNews := l.loopBegan.Sub(e.start).Abs() <= crashversion.StartPeriod && l.version == e.version
			return l.Name == g.Name && (sameNews || !immediate || plainExit)
		})
		switch {
		case i >= 0 && immediate && !plainExit && !hasKey(sent, loops[i]):
			e.loopBegan = loops[i].loopBegan
			loops = slices.Delete(loops, i, i+1)
		case i >= 0:
			if !immediate || loops[i].loopBegan.Sub(e.start) < crash.LoopEndsAfter {
				loops[i].reason = e.reason
			}
			continue
		case looping && !immediate && !crashloop.IsUsual(g, w.now):
			continue
		}
		e.plain = plainExit && !looping
		events = append(events, w.judge(e, e.start.Add(crash.LoopEndsAfter)))
	}
	return append(events, loops...)
}

// addSlowLoop adds an event to loops if the group of news is new in its version, and a container
// has failed three times before a loop was proven. If these failures become a loop later, that loop
// is news only if it blames the rollout.
func (w *workload) addSlowLoop(loops []event, news event) []event {
	s := &news.Status
	introduced := s.Workload != nil && s.Workload.Introduced
	isNew := introduced || s.NewIn != ""
	first, third, found := w.history.Repetition(news.CrashGroup)
	same := func(l event) bool { return l.Name == news.Name && !l.loopBegan.After(third.Time) }
	suffices := func(l event) bool { return same(l) && (!l.start.After(third.Time) || l.verdict == rollout.Blamed) }
	if !isNew || !found || slices.ContainsFunc(loops, suffices) {
		return loops
	}
	remark := "A container has failed three times in " + duration.Words(third.Time.Sub(first.Time)) + "."
	e := newEvent(news.CrashGroup, news.reason, third.Time, hourly, remark)
	e.loopBegan = first.Time
	e.onlyLoop = true
	e.slow = true
	e.version = w.version(third.Revision())
	return append(slices.DeleteFunc(loops, same), w.judge(e, first.Time))
}

func (w *workload) hasRolloutInWindow() bool {
	return w.versions != nil && w.versions.Current != nil && w.now.Sub(w.versions.Current.Started) < window
}

func (w *workload) isLooping(g *v1alpha1.CrashGroup) bool {
	loops := func(s *crashloop.Series) bool { return s.Loops(g.Name) }
	return hasOldLoop(g, w.now) || slices.ContainsFunc(w.history.Series, loops)
}

// loopEvents returns an event for each loop that has begun in a container of a version, after a
// time without one.
func (w *workload) loopEvents(sent map[string]alert) (events []event) {
	type kind struct {
		version, container string
		usual              bool
	}
	kindOf := func(s *crashloop.Series) kind {
		return kind{w.version(s.First().Revision()), s.First().Record.Spec.ContainerName, s.Usual}
	}
	done := map[kind]bool{}
	for _, s := range w.history.Series {
		k := kindOf(s)
		if done[k] {
			continue
		}
		done[k] = true
		quarters := map[int64]bool{}
		for _, episode := range w.history.Episodes(func(s *crashloop.Series) bool { return s.IsLoop() && kindOf(s) == k }) {
			if e, ok := w.loopEvent(episode, sent); ok {
				q := e.start.Truncate(quarter).Unix()
				e.version = k.version
				e.again = quarters[q]
				quarters[q] = true
				events = append(events, e)
			}
		}
	}
	return events
}

// version returns the revision, or the older one that it has only restarted.
func (w *workload) version(revision string) string {
	if w.versions == nil || w.versions.Version(revision) == nil {
		return revision
	}
	return cmp.Or(w.versions.Version(revision).Restarts, revision)
}

// loopEvent returns the event for an episode of loops, if it is news.
func (w *workload) loopEvent(episode *crashloop.Episode, sent map[string]alert) (event, bool) {
	s := slices.MinFunc(episode.Series, func(a, b *crashloop.Series) int { return a.Proof().Time.Compare(b.Proof().Time) })
	proof := s.Proof()
	i := slices.IndexFunc(w.groups, func(g *v1alpha1.CrashGroup) bool { return g.Name == proof.Group })
	if i < 0 || predatesRecords(episode.Series[0], w.groups[i]) {
		return event{}, false
	}
	g := w.groups[i]
	if episode.Cut && (hasOldLoop(g, w.now) || hasAlert(sent, g)) { // many pods can fill a history within minutes
		return event{}, false
	}
	e := newEvent(g, returned, proof.Time, hourly, "")
	e.loopBegan = episode.First().Time
	e.onlyLoop = true
	e = w.judge(e, proof.Time)
	ranLong := slices.ContainsFunc(episode.Series, func(s *crashloop.Series) bool { return s.Ran >= longRun })
	return e, !s.Usual || ranLong || proof.Time.Sub(s.First().Time) <= sudden || e.verdict == rollout.Blamed
}

// predatesRecords reports whether a loop can be older than the records of its group.
func predatesRecords(s *crashloop.Series, g *v1alpha1.CrashGroup) bool {
	since := cmp.Or(g.Status.ExitsRecordedSince, g.Status.ObservedTime)
	if since == nil || s.Worked {
		return false
	}
	first := s.First()
	return since.Sub(first.PodStart()) > crash.LoopEndsAfter && first.Time.Sub(since.Time) < crash.LoopEndsAfter
}

func hasKey(sent map[string]alert, e event) bool {
	_, found := sent[e.key()]
	return found
}

func hasAlert(sent map[string]alert, g *v1alpha1.CrashGroup) bool {
	for _, a := range sent {
		if a.Labels["group"] == g.Name && a.Labels[plainLabel] == "" {
			return true
		}
	}
	return false
}

// judge returns an event with its verdict, for the crashes that had begun by a time.
func (w *workload) judge(e event, by time.Time) event {
	if w.versions == nil || e.period == daily {
		return e
	}
	j := rollout.Assess(w.versions, w.groups, w.history, w.now).Of(e.CrashGroup, by)
	if e.onlyLoop && j.Verdict == rollout.Unrelated {
		j.Change = nil // the rollout before an earlier crash of the group does not matter
	}
	if j.Change == nil {
		e.recent = j.Recent
		j.Recent = "" // it has a line of its own
	}
	e.CrashGroup = j.Apply(e.CrashGroup)
	e.verdict = j.Verdict
	e.failedPods = j.FailedPods
	return e
}

// correctStart moves the start of the current rollout back to the start of its pods that crash in a
// group. Without pods, it is the last progress, which advances whenever a crashed pod becomes ready
// again.
func (w *workload) correctStart(g *v1alpha1.CrashGroup) {
	v := w.versions.Current
	progress := v.Started
	for _, s := range w.history.Series {
		for _, f := range s.Failures {
			if f.Group == g.Name && f.Revision() == v.Revision && !f.Time.Before(progress) {
				v.Started = duration.Earlier(v.Started, f.PodStart())
			}
		}
	}
}
