// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/duration"
)

// scale is the time axis of a chart.
type scale struct {
	// step is the time of a column, and unit its name.
	step time.Duration
	unit string
	// tick is the time between two labels, and format their layout.
	tick   time.Duration
	format string
}

// fineScales are the scales for crashes with known times, the finest first.
var fineScales = []scale{
	{time.Minute, "minute", 10 * time.Minute, "15:04"},
	{5 * time.Minute, "5 minutes", time.Hour, "15:04"},
	{15 * time.Minute, "15 minutes", 3 * time.Hour, "15:04"},
	{time.Hour, "hour", 12 * time.Hour, "2 Jan 15:04"},
}

var dayScale = scale{day, "day", 7 * day, "2 Jan"}

const (
	// minColumns and maxColumns limit the columns of a chart with a fine scale. margin is the
	// number of columns before the first crash and after the last one.
	minColumns, maxColumns, margin = 10, 60, 5
	// chartDays is the number of columns of a chart by the day.
	chartDays = 30
)

// overTime returns the chart of a group with the finest scale that shows all crashes. It ends now,
// or earlier if the crashes would fill only a small part of it. crashes are the newest ones.
func (v View) overTime(g *v1alpha1.CrashGroup, crashes []v1alpha1.PodCrash, versions []version) chart {
	s := &g.Status
	c := chart{scale: dayScale, marks: marks(versions), now: v.Now}
	earlier := period{s.FirstTime.Time, s.LastTime.Time, s.Count}
	for i := range crashes {
		earlier.count -= crashes[i].Count()
		if t := crashes[i].Spec.Process.Time.Time; t.Before(earlier.end) {
			earlier.end = t
		}
	}
	// gc can have removed records between the remaining ones.
	if removable := v.Now.Add(-crashgroup.AllStoredFor); removable.After(earlier.end) {
		earlier.end = duration.Earlier(removable, s.LastTime.Time)
	}
	length := s.LastTime.Sub(s.FirstTime.Time)
	i := slices.IndexFunc(fineScales, func(f scale) bool { return length < (maxColumns-2*margin)*f.step })
	if i >= 0 && (earlier.count <= 0 || length < day) {
		c.scale = fineScales[i]
		c.earlier = earlier
		c.begin = s.FirstTime.UTC().Truncate(c.step).Add(-margin * c.step)
		columns := min(int(v.Now.Sub(c.begin)/c.step)+1, maxColumns)
		c.begin = c.begin.Add(-time.Duration(max(0, minColumns-columns)) * c.step)
		c.counts = make([]int64, max(columns, minColumns))
		if columns <= maxColumns/2 {
			c.tick /= 2
		}
		for i := range crashes {
			for _, m := range crashgroup.Moments(&crashes[i]) {
				c.add(m.At, m.Count)
			}
		}
		return c
	}
	c.counts = make([]int64, chartDays)
	c.begin = v.Now.UTC().Truncate(day).Add(-(chartDays - 1) * day)
	for _, d := range s.Days {
		if t, err := time.Parse(time.DateOnly, d.Date); err == nil {
			c.add(t, d.Count)
		}
	}
	return c
}

// add counts crashes at a time that the chart covers.
func (c chart) add(t time.Time, n int64) {
	if i := int(t.Sub(c.begin) / c.step); !t.Before(c.begin) && i < len(c.counts) {
		c.counts[i] += n
	}
}

// period is a number of crashes between two times.
type period struct {
	begin, end time.Time
	count      int64
}

// mark is a rollout in a chart.
type mark struct {
	at    time.Time
	label string
}

func rollbackMark(to *v1alpha1.WorkloadVersion) mark {
	switch {
	case to.RollbackTime == nil:
		return mark{}
	case to.RollbackEstimated:
		return mark{to.RollbackTime.Time, "rollback to " + to.DisplayName + " (time estimated)"}
	}
	return mark{to.RollbackTime.Time, "rollback to " + to.DisplayName}
}

// marks returns the rollouts and the rollbacks of versions, the oldest first.
func marks(versions []version) (all []mark) {
	for _, v := range versions {
		all = append(all, mark{v.start, v.name}, v.rollback)
	}
	all = slices.DeleteFunc(all, func(m mark) bool { return m.at.IsZero() })
	slices.SortStableFunc(all, func(a, b mark) int { return a.at.Compare(b.at) })
	return all
}
