// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import "slices"

// phoneLetterWidth is the width of a letter in percent of a chart on a screen of 360 pixels.
const phoneLetterWidth = 2.4

// phoneLayout contains the places that the labels of a chart have on a phone.
type phoneLayout []labelPlace

// labelPlace has percentages for the ends of a label, and pixels for its line.
type labelPlace struct {
	left, right float64
	y           int
}

// label returns a label. Narrow screens hide it if it would touch an earlier one, or leave the
// chart.
func (l *phoneLayout) label(x float64, y int, anchor, s string) node {
	width := phoneLetterWidth * float64(len(s))
	left := x - width*map[string]float64{"middle": 0.5, "end": 1}[anchor]
	p := labelPlace{left, left + width, y}
	touches := func(o labelPlace) bool { return o.y == y && o.left <= p.right && p.left <= o.right }
	const margin = 5 // of the page
	if p.left < -margin || p.right > 100+margin || slices.ContainsFunc(*l, touches) {
		return class("g", "wide", label(x, y, anchor, s))
	}
	*l = append(*l, p)
	return label(x, y, anchor, s)
}
