// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// MaxGroups is the maximum number of groups of a namespace that the history contains. A pod can
// crash with any number of different stacks.
const MaxGroups = 1000

// mergedName is the name of the group of all crashes that have none of their own. Name never
// returns it, because it has no hash.
const mergedName = "other-crashes"

// Limit replaces groups by a single one, if there are more than most, which is at least 1. Half of
// those that remain have the most crashes. The others have the latest ones, because a new bug is
// rare at first. It returns the groups sorted by name. A later crash of a replaced group begins a
// new one.
func Limit(groups []*Group, most int) []*Group {
	if len(groups) <= most {
		return groups
	}
	latest := func(a, b *Group) int {
		return cmp.Or(NewestFirst(&a.CrashGroup, &b.CrashGroup), cmp.Compare(a.Name, b.Name))
	}
	rare := newCounter()
	groups = slices.Clone(groups)
	if i := slices.IndexFunc(groups, func(g *Group) bool { return g.Name == mergedName }); i >= 0 {
		rare.add(groups[i])
		groups = slices.Delete(groups, i, i+1)
	}
	slices.SortFunc(groups, func(a, b *Group) int { return cmp.Or(cmp.Compare(b.Status.Count, a.Status.Count), latest(a, b)) })
	slices.SortFunc(groups[most/2:], latest)
	for _, g := range groups[most-1:] {
		rare.add(g)
	}
	g := rare.group()
	g.ObjectMeta = metav1.ObjectMeta{Namespace: g.Namespace, Name: mergedName, CreationTimestamp: g.CreationTimestamp}
	g.Spec = v1alpha1.CrashGroupSpec{Workload: "others", Signature: "others"}
	g.Status.Text = "crashes that are too different to be counted separately"
	g.Status.Frames = nil
	g.Example = mergedName
	g.Earlier = nil
	g.Status.Reason = ""
	g.Status.Title = ""
	g.Status.Details = ""
	g.Status.Ending = ""
	g.Status.ErrorClass = ""
	g.Status.DuringStop = false
	g.Status.Versions = nil
	groups = append(groups[:most-1], g)
	slices.SortFunc(groups, func(a, b *Group) int { return cmp.Compare(a.Name, b.Name) })
	return groups
}
