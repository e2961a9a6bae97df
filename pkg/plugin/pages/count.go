// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/words"
)

// waitingLegend explains the mark of a count.
const waitingLegend = "+ marks a crash loop. Further crashes can wait on its node for up to 30 minutes."

// mark returns the suffix for the count of some groups. It is + in the same cases as in the command
// list, and also if a card shows more restarts than its group has counted.
func (v View) mark(groups ...assessedGroup) string {
	for _, g := range groups {
		lags := func(l PresentLine) bool { return l.Restarts > g.Status.Count && g.explains(l) }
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
	return markedCount(n, v.mark(groups...))
}

// recordCount is like crashCount, for a record.
func (v View) recordCount(c *v1alpha1.PodCrash) string {
	if crashgroup.RepeatsWait(c.Status.RepeatsDueTime, v.Now) {
		return markedCount(c.Count(), "+")
	}
	return markedCount(c.Count(), "")
}

func markedCount(n int64, mark string) string {
	return strings.Replace(words.Count(n, "crash"), " ", mark+" ", 1)
}
