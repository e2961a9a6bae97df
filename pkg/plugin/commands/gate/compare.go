// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/symbolize"
)

// compare describes the crashes of the rollout in a group, or returns nil if none counts. records
// are the records of the version that have not been deleted.
func (c *check) compare(g *v1alpha1.CrashGroup, records []*v1alpha1.PodCrash, started time.Time) *Crash {
	found := &Crash{
		Kind: New, Group: g.Name, Program: g.Spec.Program, SignalName: g.Spec.SignalName, CrashedIn: crash.CausedIn(g.Status.Frames),
		Error: g.Status.Reason, Title: crash.GroupReason(g), exit: crash.GroupExitKind(g) != "",
		cause: explain.ShortTitle(g),
		named: crash.NamesBug(g.Status.Frames), FirstTime: g.Status.FirstTime, ObservedTime: c.observed(g), firstSeen: crashgroup.FirstSeen(g, c.now),
	}
	for _, v := range g.Status.Versions {
		if c.isEarlier(v) {
			found.FirstVersion = cmp.Or(found.FirstVersion, crashversion.FieldName(&v, g.Status.Versions...))
		}
	}
	found.Pods = c.recentPods(records, started)
	c.count(found, g, records, started)
	known, doubt := c.timeline.Knows(g)
	looping := loopsOf(c.loops, g.Name)
	if known && slices.ContainsFunc(looping, func(l Loop) bool { return l.quick }) {
		known, doubt = c.timeline.KnowsLoop(g, len(looping))
		found.onlyLoopIsNew = !known
	}
	switch {
	case found.Count == 0 && found.Pods == 0 && len(looping) == 0:
		return nil
	case known && c.muchWorse(g, found.rated):
		found.Kind = Worse
	case known:
		found.Kind = Known
	case slices.ContainsFunc(c.groups, func(o v1alpha1.CrashGroup) bool {
		return (crashgroup.CouldBe(g, &o) || c.stripped[g.Name] && crashgroup.CouldBe(&o, g)) && slices.ContainsFunc(o.Status.Versions, c.isEarlier)
	}):
		found.Kind = Unclear
		found.Reason = crashversion.DoubtUnnamed
	case doubt != "":
		found.Kind = Unclear
		found.Reason = doubt
	}
	return found
}

func (c *check) isEarlier(v v1alpha1.CrashVersion) bool {
	return v.Revision != c.workload.Current.Revision
}

// muchWorse reports whether recent crashes are much more frequent than on the worst day before.
func (c *check) muchWorse(g *v1alpha1.CrashGroup, count int64) bool {
	since := c.from(c.workload.Current.Started)
	return crashgroup.MuchWorse(&g.Status, count, since, max(c.now.Sub(since), shortestRate))
}

// observed returns the time since which the workload existed and its crashes were counted. It
// returns nil if the crash is the first one that proves that.
func (c *check) observed(g *v1alpha1.CrashGroup) *metav1.Time {
	t := metav1.NewTime(c.workload.Created)
	for i := range c.groups { // of a workload that was deleted and created again
		if first := c.groups[i].Status.FirstTime; first.Before(&t) {
			t = first
		}
	}
	if counted := g.Status.ObservedTime; t.Before(counted) {
		t = *counted
	}
	if !t.Before(&g.Status.FirstTime) {
		return nil
	}
	return &t
}

// joinBuilds lets the groups of the current version inherit the past of other groups that have the
// same signature with symbols. Each build of a stripped program has its own groups. addSymbols
// updates a group and returns one of its crashes, or nil if it finds no symbols.
func (c *check) joinBuilds(addSymbols func(*v1alpha1.CrashGroup) *v1alpha1.PodCrash) {
	isCurrent := func(g v1alpha1.CrashGroup) bool {
		return slices.ContainsFunc(g.Status.Versions, func(v v1alpha1.CrashVersion) bool { return !c.isEarlier(v) })
	}
	if !slices.ContainsFunc(c.groups, isCurrent) {
		return
	}
	c.stripped = map[string]bool{}
	keys := make([]v1alpha1.CrashGroupKey, len(c.groups))
	for i := range c.groups {
		g := &c.groups[i]
		c.stripped[g.Name] = !crash.NamesBug(g.Status.Frames)
		keys[i] = symbolize.KeyOf(g, addSymbols(g))
		g.Spec.Workload = c.workload.Name // the crashes of the primary of Flagger count as its own
	}
	for i, joined := range symbolize.JoinBuilds(c.groups, keys) {
		if isCurrent(c.groups[i]) {
			c.groups[i] = joined
		}
	}
}
