// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/words"
)

// maxTotals is the number of namespaces that a summary names.
const maxTotals = 10

// Total sums up the crash groups of a namespace.
type Total struct {
	Namespace           string
	groups, active, new int
	crashes             int64
	// mark follows the number of crashes.
	mark string
}

func (t Total) String() string {
	return fmt.Sprintf("%s in %s, %s active, %s new",
		MarkedCount(t.crashes, t.mark), words.Count(t.groups, "group"), words.Number(t.active), words.Number(t.new))
}

// MarkedCount returns a number of crashes with a mark, such as "11+ crashes".
func MarkedCount(n int64, mark string) string {
	return strings.Replace(words.Count(n, "crash"), " ", mark+" ", 1)
}

// Totals contains a Total for each namespace.
type Totals map[string]Total

// Add counts a group with its assessment. lags is true if further crashes can wait on a node.
func (totals Totals) Add(g group, a crashgroup.Assessment, lags bool) {
	t := totals[g.Namespace]
	t.Namespace = g.Namespace
	t.groups++
	t.crashes += g.Status.Count
	if lags {
		t.mark = "+"
	}
	if a.Active {
		t.active++
	}
	if a.State == crashgroup.New {
		t.new++
	}
	totals[g.Namespace] = t
}

// MostUrgent returns the namespaces with the most active groups, and a line about the others or "".
// A single namespace needs no summary, and has none.
func (totals Totals) MostUrgent() (first []Total, others string) {
	if len(totals) < 2 {
		return nil, ""
	}
	all := slices.SortedFunc(maps.Values(totals), func(a, b Total) int {
		return cmp.Or(b.active-a.active, b.new-a.new, cmp.Compare(b.crashes, a.crashes), cmp.Compare(a.Namespace, b.Namespace))
	})
	if len(all) <= maxTotals {
		return all, ""
	}
	return all[:maxTotals], "and " + words.Count(len(all)-maxTotals, "more namespace")
}
