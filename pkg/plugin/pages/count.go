// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/table"
)

// waitingLegend explains the mark of a count.
const waitingLegend = "+ marks a crash loop. Further crashes can wait on its node for up to 30 minutes."

// mark returns the suffix for the count of some groups. It is + in the same cases as in the command
// list, and also if the pods have more restarts than a group has counted.
func (v View) mark(groups ...assessedGroup) string {
	for _, g := range groups {
		lags := func(l PresentLine) bool {
			if g.explains(l) {
				return l.Restarts > g.Status.Count
			}
			// A group does not name its container, so any other one can belong to the second loop.
			return l.Namespace == g.Namespace && l.RecordedAs == g.Spec.Workload && l.OtherRestarts > g.Status.Count
		}
		waits := crashgroup.RepeatsWait(g.Status.RepeatsDueTime, v.Now)
		if waits || g.assessment.Active && slices.ContainsFunc(v.current.Lines, lags) {
			return "+"
		}
	}
	return ""
}

// crashCount returns the number of crashes in some groups, such as "11+ crashes".
func (v View) crashCount(groups ...assessedGroup) string {
	var n int64
	for _, g := range groups {
		n += g.Status.Count
	}
	return table.MarkedCount(n, v.mark(groups...))
}

// recordCount is like crashCount, for a record.
func (v View) recordCount(c *v1alpha1.PodCrash) string {
	if crashgroup.RepeatsWait(c.Status.RepeatsDueTime, v.Now) {
		return table.MarkedCount(c.Count(), "+")
	}
	return table.MarkedCount(c.Count(), "")
}
