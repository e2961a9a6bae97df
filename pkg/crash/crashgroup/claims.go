// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/util/duration"
)

// UpdateClaims finds the versions that introduced and repaired each bug, and sets status.newIn,
// status.endedWith, status.observedTime and status.workload. It requires all groups of each
// workload, because other bugs show which versions ran. known contains the versions that the
// cluster knows, if any; all groups must then be of one workload. from is the time since which all
// crashes have been counted. If it is zero, that is the time of the first crash.
func UpdateClaims(groups []*v1alpha1.CrashGroup, known []crashversion.Version, from, now time.Time) {
	workloads := map[string][]*v1alpha1.CrashGroup{}
	var first, merged time.Time // merged is the last time of a crash without a group
	for _, g := range groups {
		key := g.Namespace + "/" + g.Spec.Workload
		if v := g.Status.Versions; len(v) > 0 && v[0].Revision == "" { // such as a Job: the image is the version
			key += " " + crashversion.Repository(v[0].Image)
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
		t := crashversion.New(&crashversion.Workload{Versions: known}, groups, now)
		for _, g := range groups {
			observed := from
			if isExit(g) {
				g.Status.ExitsRecordedSince = exits
				observed = duration.Later(from, exits.Time)
			}
			g.Status.ObservedTime = new(metav1.NewTime(observed))
			updateClaims(t, g, groups, now)
		}
	}
}

func updateClaims(t *crashversion.Timeline, g *v1alpha1.CrashGroup, all []*v1alpha1.CrashGroup, now time.Time) {
	s := &g.Status
	s.NewIn = ""
	s.NewInDisplayName = ""
	s.EndedWith = ""
	s.EndedWithDisplayName = ""
	s.Workload = nil
	if len(s.Versions) == 0 {
		return
	}
	t.SetNames(g)
	s.Workload = t.Status(g)
	if !crash.NamesBug(s.Frames) && !isExit(g) { // without names, each build has its own group
		return
	}
	unnamed := func(o *v1alpha1.CrashGroup) bool { return CouldBe(g, o) && t.Precedes(o, g) }
	canBeNew := func() bool { return !s.PastUncertain && !slices.ContainsFunc(all, unnamed) && !CanBeOutage(g) }
	t.SetClaims(g, canBeNew, RepeatsWait(s.RepeatsDueTime, now))
	if continues(g, all) { // an upgrade of the nodes repairs no bug
		s.EndedWith = ""
		s.EndedWithDisplayName = ""
	}
}
