// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"slices"
	"time"

	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// chart is a column chart of crashes over time.
type chart struct {
	scale
	begin time.Time // of the first column
	now   time.Time
	// counts contains the number of crashes of each column.
	counts []int64
	// earlier describes the crashes that the columns lack, because their times are unknown.
	earlier period
	marks   []mark
}

// The layout of a chart in pixels. Horizontal positions are percentages, so that a chart fits any
// screen without smaller letters. chartBase is the bottom of the columns.
const (
	chartHeight = 198
	chartTop    = 64
	chartBase   = 178
)

// letterWidth is the width of a letter in percent of a chart on a wide screen, and labelRows the
// number of rows for the labels of rollouts.
const letterWidth, labelRows = 1.1, 3

func (c chart) node() node {
	highest := max(1, slices.Max(c.counts))
	title := "Crashes per " + c.unit + " (UTC)"
	description := fmt.Sprintf("%s, at most %s", title, words.Number(highest))
	var band, note node
	if e := c.earlier; e.count > 0 {
		x := c.position(e.begin)
		width := max(c.position(e.end)-x, c.width())
		band = el("rect", attributes{"class", "earlier", "x", percent(x), "y", chartTop, "width", percent(width), "height", chartBase - chartTop})
		note = class("p", "dim", textf("The shaded time has %s whose times are not shown.", words.Count(e.count, "more crash")))
	}
	return all(heading(title),
		el("svg", attributes{"class", "chart", "height", chartHeight, "role", "img", "aria-label", description},
			el("line", attributes{"class", "axis", "x1", 0, "x2", "100%", "y1", chartBase, "y2", chartBase}),
			band, c.columns(highest), c.rollouts(), c.labels(highest)), note)
}

// columns returns the columns, which show their time and number on request.
func (c chart) columns(highest int64) node {
	var columns []node
	width := c.width()
	for i, n := range c.counts {
		if n == 0 {
			continue
		}
		h := columnHeight(n, highest)
		area := attributes{"x", percent(float64(i)*width + width/10), "y", chartBase - h, "width", percent(width * 0.8), "height", h}
		columns = append(columns, el("rect", area, el("title", nil, textf("%s UTC: %s", c.time(i).Format("2 Jan 15:04"), words.Count(n, "crash")))))
	}
	return all(columns...)
}

// rollouts returns a line for each mark, with its label if there is space. Newer marks come first.
func (c chart) rollouts() node {
	var nodes []node
	var phone phoneLayout
	free := slices.Repeat([]float64{100}, labelRows) // the rows are empty to the left of these positions
	for _, m := range slices.Backward(c.marks) {
		x := c.position(m.at)
		if x <= 0 || x >= 100 {
			continue
		}
		width := letterWidth * float64(len(m.label)+1)
		left := x
		right := x + width
		anchor := "start"
		if x > 50 {
			left = x - width
			right = x
			anchor = "end"
		}
		top := chartTop
		for row := range free {
			if right <= free[row] && x <= slices.Min(free[row:]) { // the line crosses no label below it
				free[row] = left
				top = 16 + 14*row
				nodes = append(nodes, phone.label(x, top-5, anchor, m.label))
				break
			}
		}
		line := attributes{"x1", percent(x), "x2", percent(x), "y1", top, "y2", chartBase}
		nodes = append(nodes, el("line", line, el("title", nil, text(m.label))))
	}
	return all(nodes...)
}

// labels returns some times below the columns, and the number above the highest one.
func (c chart) labels(highest int64) node {
	const space = 12 // percent, for the label of the end
	end := c.time(len(c.counts))
	last := "now"
	if end.Before(c.now) {
		last = duration.Words(c.now.Sub(end)) + " ago"
	}
	var phone phoneLayout
	labels := []node{phone.label(100, chartHeight-5, "end", last)}
	for t := c.begin.Truncate(c.tick); c.position(t) < 100-space-letterWidth*float64(len(last))/2; t = t.Add(c.tick) {
		if x := c.position(t); x > space/2 {
			labels = append(labels, phone.label(x, chartHeight-5, "middle", t.Format(c.format)))
		}
	}
	middle := func(i int) float64 { return (float64(i) + 0.5) * c.width() }
	if i := slices.Index(c.counts, highest); i >= 0 {
		labels = append(labels, label(middle(i), int(chartBase-columnHeight(highest, highest))-4, "middle", words.Number(highest)))
	}
	return all(labels...)
}

// width returns the distance between two columns in percent.
func (c chart) width() float64 { return 100 / float64(len(c.counts)) }

// position returns the horizontal position of a time in percent.
func (c chart) position(t time.Time) float64 {
	return c.width() * float64(t.Sub(c.begin)) / float64(c.step)
}

// time returns the beginning of a column.
func (c chart) time(i int) time.Time { return c.begin.Add(time.Duration(i) * c.step) }

func columnHeight(n, highest int64) int64 { return max(2, (chartBase-chartTop)*n/highest) }

func percent(f float64) string { return fmt.Sprintf("%.2f%%", f) }

func label(x float64, y int, anchor, s string) node {
	return el("text", attributes{"x", percent(x), "y", y, "text-anchor", anchor}, text(s))
}
