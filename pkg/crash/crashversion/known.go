// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/util/duration"
)

// Trial is the time after which a bug is known, if the workload has run with it.
const Trial = 24 * time.Hour

// LoopFailures is the least number of failures of a container in a crash loop.
const LoopFailures = 3

// A bad version can crash for a long weekend before its owners react. A bug needs more proof if the
// mean time between its crashes is less than these.
const (
	frequent = 3 * time.Hour
	loop     = 10 * time.Minute // twice the longest back-off of the kubelet
)

// stableDays is longer than that weekend: a single version that ran so long has been accepted.
const stableDays = 4

// Reasons for which a bug can be new or known. They fit after "because".
const (
	DoubtUpgrade = "an earlier release of the node handler could not distinguish this bug from others"
	DoubtUnnamed = "the name of the function is unknown"
)

// DoubtFirstDay returns that reason for a first crash soon after the beginning of the records.
func DoubtFirstDay(watched time.Duration) string {
	return "earlier crashes are known only for " + duration.Words(watched)
}

// Knows reports whether the workload has provably run with the bug of a group for the trial. If
// not, the bug is new, unless doubt says why the crashes cannot prove that. It requires Current.
func (t *Timeline) Knows(g *v1alpha1.CrashGroup) (known bool, doubt string) {
	e := t.evidence(g)
	before := g.Status.FirstTime.Sub(e.observed)
	firstDay := before < Trial && t.Current.Started.Sub(t.Created) > Trial // of the records, not of the workload
	switch {
	case e.provesTrial() && g.Status.PastUncertain:
		return false, DoubtUpgrade
	case e.provesTrial():
		return true, ""
	case firstDay && !e.provesChange():
		return false, DoubtFirstDay(before)
	case e.earlier > 0 && e.between >= loop && t.now.Sub(g.Status.FirstTime.Time) > Trial:
		return false, "earlier versions are known to have run with it only for " + duration.Words(e.ran)
	}
	return false, ""
}

// provesTrial reports whether the trial is over. Days with a crash stand in for the time of deleted
// versions.
func (e *evidence) provesTrial() bool {
	switch {
	case e.longest >= stableDays*Trial, e.ran >= 7*Trial, e.streak >= 14:
		return true
	case e.loops:
		return false
	case e.between < frequent:
		return e.complete >= Trial
	}
	return e.ran >= Trial || e.days >= 5
}

// provesChange reports whether the crashes began with the current rollout. A bug that crashes at
// random has a chance below 1% to stay away for five times the mean time between its crashes.
func (e *evidence) provesChange() bool {
	return e.earlier == 0 && e.suspect >= 3 && e.ran < Trial && e.watched > 5*e.between
}

// Introduces reports whether the current rollout has crashes of a group that are provably new.
func (t *Timeline) Introduces(g *v1alpha1.CrashGroup) bool {
	if t.Current == nil || !slices.ContainsFunc(g.Status.Versions, func(v v1alpha1.CrashVersion) bool {
		return v.Revision == t.Current.Revision && !v.LastTime.Time.Before(t.Current.Started)
	}) {
		return false
	}
	known, doubt := t.Knows(g)
	return !known && doubt == ""
}

// KnowsLoop is like Knows for containers that are in a crash loop with the bug. Earlier versions
// must have looped too: one that fails once while it waits for its database proves nothing.
func (t *Timeline) KnowsLoop(g *v1alpha1.CrashGroup, containers int) (known bool, doubt string) {
	if known, doubt := t.Knows(g); !known {
		return false, doubt
	}
	daily := int64(containers) * int64(Trial/crash.LoopEndsAfter)
	if days, _ := t.countDays(&g.Status, daily, t.now); days >= stableDays {
		return true, ""
	}
	for _, v := range g.Status.Versions {
		looped := v.Count >= LoopFailures && meanTime(&v) < crash.LoopEndsAfter
		untilRollout := t.Current.Started.Sub(v.LastTime.Time) < time.Hour // repeats can wait on a node
		if looped && untilRollout && v.Revision != t.Current.Revision && !t.withdrawn(&v) {
			watched := duration.Words(v.LastTime.Sub(v.FirstTime.Time))
			return false, "the loop of the previous version is known only for " + watched
		}
	}
	return false, ""
}
