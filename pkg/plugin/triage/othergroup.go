// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"context"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/explain"
)

// otherGroup returns the group of the failure that lacks the title in a run with two failures, or
// nil. end is the record that a node would make for the end of that run, or nil.
func (r *reader) otherGroup(ctx context.Context, w *workload, end *v1alpha1.PodCrash) *v1alpha1.CrashGroup {
	groups := filter(r.groupsOf(w), func(g *v1alpha1.CrashGroup) bool { return g.Name != w.group })
	other := w.child.Record
	switch {
	case len(groups) == 0:
		return nil
	case w.child.Explains():
		other = cmp.Or(w.child.Exit, end)
	case w.endRemoved && w.finding.record != nil:
		other = r.Pair(ctx, w.finding.record).Other(w.finding.record)
	}
	if other == nil {
		return nil
	}
	groups = filter(groups, func(g *v1alpha1.CrashGroup) bool { return g.Spec.Signature == crash.GroupSignature(other) })
	if len(groups) == 0 {
		return nil
	}
	return slices.MinFunc(groups, crashgroup.NewestFirst)
}

// withOtherGroup marks the line about the other failure of the run among the details of a workload.
// It adds that line if the details lack it.
func (s *State) withOtherGroup(details []Line, depth int) []Line {
	if s.otherGroup == nil {
		return details
	}
	i := slices.IndexFunc(details, func(l Line) bool { return l.Text == s.otherFailure })
	if i < 0 {
		i = len(details)
		details = append(details, Line{Depth: depth, Text: "The run also counts as: " + cli.Line(explain.ShortTitle(s.otherGroup))})
	}
	details[i].Group = s.otherGroup
	return details
}
