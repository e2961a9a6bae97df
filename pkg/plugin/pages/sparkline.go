// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// sparkline returns a small chart with the crashes of each of the last 14 days. Its bars are a
// single path, because a page can have many of them.
func (v View) sparkline(days []v1alpha1.CrashDay) node {
	const n, height = 14, 30
	begin := v.Now.UTC().Truncate(day).Add(-(n - 1) * day)
	counts := make([]int64, n)
	highest := int64(1)
	for _, d := range days {
		date, err := time.Parse(time.DateOnly, d.Date)
		if i := int(date.Sub(begin) / day); err == nil && !date.Before(begin) && i < n {
			counts[i] += d.Count
			highest = max(highest, counts[i])
		}
	}
	var path strings.Builder
	for i, c := range counts {
		if c > 0 {
			h := max(2, height*c/highest)
			fmt.Fprintf(&path, "M%d %dh8v%dh-8z", i*10+1, height-h, h)
		}
	}
	return smallChart(n*10, height, path.String())
}

// hours replaces the sparkline on the first day, when that has a single bar. It has a mark for each
// of the last 24 hours, which is higher from the first to the last crash of a group. Groups do not
// store the number of crashes in an hour.
func (v View) hours(groups []assessedGroup) node {
	const n, height = 24, 30
	column := func(t time.Time) int { return n - 1 - int(max(0, v.Now.Sub(t))/time.Hour) }
	var path strings.Builder
	for i := range n {
		covers := func(g assessedGroup) bool {
			return column(g.Status.FirstTime.Time) <= i && i <= column(g.Status.LastTime.Time)
		}
		h := 1
		if slices.ContainsFunc(groups, covers) {
			h = height / 2
		}
		fmt.Fprintf(&path, "M%d %dh3v%dh-3z", i*4, height-h, h)
	}
	return smallChart(n*4, height, path.String())
}

func smallChart(width, height int, path string) node {
	box := fmt.Sprintf("0 0 %d %d", width, height)
	return el("svg", attributes{"viewBox", box, "preserveAspectRatio", "none", "aria-hidden", "true"}, el("path", attributes{"d", path}))
}
