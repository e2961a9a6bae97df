// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/timeline"
)

// blamed reports whether the timeline proves that a recent version has introduced a bug.
func blamed(s *v1alpha1.CrashGroupStatus, now time.Time) bool {
	stopsGate := s.Workload != nil && s.Workload.Introduced
	claimed := s.NewIn != "" && now.Sub(s.FirstTime.Time) < IntroducedFor
	return stopsGate || claimed
}

// countsAsNew reports whether a group has just appeared, or came with a recent version.
func countsAsNew(g *v1alpha1.CrashGroup, now time.Time) bool {
	appeared := now.Sub(g.Status.FirstTime.Time) < newFor && !predatesRecords(g)
	return appeared || blamed(&g.Status, now)
}

// Novelty reports whether the bug of a group is provably new. If not, it is known, unless doubt
// says why that is uncertain. all contains at least the groups of its workload.
func Novelty(g *v1alpha1.CrashGroup, all []v1alpha1.CrashGroup, now time.Time) (isNew bool, doubt string) {
	s := &g.Status
	earlierBuild := func(o v1alpha1.CrashGroup) bool {
		return o.Namespace == g.Namespace && o.Status.FirstTime.Before(&s.FirstTime) && CouldBe(g, &o)
	}
	watched := max(0, s.FirstTime.Sub(cmp.Or(s.ObservedTime, &s.FirstTime).Time))
	switch proven := blamed(s, now); {
	case s.PastUncertain && !proven:
		return false, timeline.DoubtUpgrade
	case now.Sub(s.FirstTime.Time) >= newFor && !proven:
		return false, ""
	case slices.ContainsFunc(all, earlierBuild):
		return false, timeline.DoubtUnnamed
	case watched < timeline.Trial && !proven:
		return false, timeline.DoubtFirstDay(watched)
	}
	return true, ""
}

// ChangeOf returns status.workload.change, or nil.
func ChangeOf(g *v1alpha1.CrashGroup) *v1alpha1.VersionChange {
	if g.Status.Workload == nil {
		return nil
	}
	return g.Status.Workload.Change
}

// AdviceOf returns status.workload.advice, or "".
func AdviceOf(g *v1alpha1.CrashGroup) string {
	if g.Status.Workload == nil {
		return ""
	}
	return g.Status.Workload.Advice
}

// UndoCommand returns the command line that returns to the version before the bug, or "" if there
// is none. flags follows each call of kubectl.
func UndoCommand(g *v1alpha1.CrashGroup, flags string) string {
	c := ChangeOf(g)
	if c == nil || c.UndoRevision == 0 {
		return ""
	}
	line := fmt.Sprintf("kubectl rollout undo %s -n %s --to-revision=%d%s", g.Spec.Workload, g.Namespace, c.UndoRevision, flags)
	if len(c.UndoPods) > 0 {
		line += fmt.Sprintf(" && kubectl delete pod %s -n %s%s", strings.Join(c.UndoPods, " "), g.Namespace, flags)
	}
	return line
}
