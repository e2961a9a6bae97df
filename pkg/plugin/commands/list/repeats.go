// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/plugin/cluster"
)

// mergeRepeats merges crashes of a workload that have the same stack trace and no core: the newest
// one remains, and the others become its repeats. Otherwise, a workload that crashes all the time
// would fill the list, because nodes report its crashes every few minutes.
func mergeRepeats(records []cluster.Record) (merged []cluster.Record) {
	cluster.SortRecords(records, "time")
	newest := map[string]*v1alpha1.PodCrash{}
	for _, r := range slices.Backward(records) {
		if r.Status.Core.State == v1alpha1.CoreMissing {
			key := stackOf(r.PodCrash)
			if last := newest[key]; last != nil {
				last.Status.Repeats = &v1alpha1.CrashRepeats{
					Count: last.Count() - 1 + r.Count(), LastTime: metav1.NewTime(last.LastTime()),
				}
				if due := r.Status.RepeatsDueTime; last.Status.RepeatsDueTime == nil || last.Status.RepeatsDueTime.Before(due) {
					last.Status.RepeatsDueTime = due
				}
				continue
			}
			newest[key] = r.PodCrash
		}
		merged = append(merged, r)
	}
	return merged
}

// stackOf returns a text that is equal for crashes of a workload with the same stack trace.
func stackOf(c *v1alpha1.PodCrash) string {
	s := c.Spec
	parts := []string{c.Namespace, c.Status.Workload, c.Status.Group, s.ContainerName, s.Process.SignalName, s.Process.Remark(), s.Process.Executable}
	parts = append(parts, crash.DumpLabel(s.Capture))
	if summary := c.Status.Summary; summary != nil && !frames.LacksStack(summary.Frames) { // a list without stacks contains only the first frames
		parts = append(append(parts, summary.Signature, text.CrashedIn(summary)), text.Frames(summary.Frames)...)
	}
	return strings.Join(parts, "\x00")
}

// addCounts adds the number of crashes to the age in each row with repeats, as kubectl events does.
// The age is the last column without --output=wide, so the others keep their positions.
func (l *lister) addCounts(t *metav1.Table, crashes []v1alpha1.PodCrash) {
	age := table.Index(t, "Age")
	for i, row := range t.Rows {
		if count := fmt.Sprint(crashes[i].Count()) + l.mark(crashes[i].Status.RepeatsDueTime); count != "1" {
			row.Cells[age] = fmt.Sprintf("%s (x%s)", row.Cells[age], count)
		}
	}
}

// markGroups marks the counts of the groups with repeats that can still wait on a node.
func (l *lister) markGroups(t *metav1.Table, groups []v1alpha1.CrashGroup) {
	count := table.Index(t, "Count")
	for i, row := range t.Rows {
		row.Cells[count] = fmt.Sprint(row.Cells[count], l.mark(groups[i].Status.RepeatsDueTime))
	}
}

// mark returns the suffix of a count with a status.repeatsDueTime, and explains it once.
func (l *lister) mark(due *metav1.Time) string {
	if !l.repeatsWait(due) {
		return ""
	}
	l.noteOnce("+", "note: + marks an old crash loop. Further repeats can wait on its node for up to 30 minutes.")
	return "+"
}

func (l *lister) repeatsWait(due *metav1.Time) bool { return crashgroup.RepeatsWait(due, l.Now()) }
