// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"fmt"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/util/words"
)

// row is a line in a section: a crash group, or all groups of a suspicious node.
type row struct{ groups []assessedGroup }

func (v View) row(r row) node {
	g := r.groups[0]
	last := g.Status.LastTime.Time
	recent := int64(0)
	total := int64(0)
	var days []v1alpha1.CrashDay
	for _, g := range r.groups {
		days = append(days, g.Status.Days...)
		recent += g.recent
		total += g.Status.Count
		if g.Status.LastTime.After(last) {
			last = g.Status.LastTime.Time
		}
	}
	overTime := v.sparkline(days)
	if v.firstDay {
		overTime = v.hours(r.groups)
	}
	numbers := all(cell(overTime), cell(text(words.Number(recent))), cell(text(words.Number(total))), cell(text(table.Age(last, v.Now))))
	if g.state == onOneNode {
		crashes := el("small", nil, text("Suspect the machine, not the programs. These functions crash on no other node: "), v.links(r.groups))
		return el("tr", nil, cell(el("b", nil, text(g.node)), crashes), cell(text("several")),
			cell(tag(g.state, words.Count(len(r.groups), "function"))), numbers)
	}
	title, details := explain.GroupHeading(g.CrashGroup)
	details = cmp.Or(details, v.logLines[GroupPath(g.Namespace, g.Name)])
	var first node
	shortLived := g.state == hasEnded && v.Now.Sub(g.Status.FirstTime.Time) < 7*day
	if g.state == isNew || shortLived {
		first = el("small", nil, text(shorten(crashgroup.FirstSeen(g.CrashGroup, v.Now))))
	}
	return el("tr", nil,
		cell(v.link(GroupPath(g.Namespace, g.Name), shorten(title)), el("small", nil, text(shorten(details)))),
		cell(text(shorten(name(g.Spec.Workload))), el("small", nil, text(g.Namespace))),
		cell(tag(g.state, shorten(g.label)), first), numbers)
}

// links returns links to the groups of a suspicious node.
func (v View) links(groups []assessedGroup) node {
	shown := groups[:min(len(groups), maxLinks)]
	var links []node
	for i, g := range shown {
		separator := ", "
		if i == 0 {
			separator = ""
		}
		function, _ := explain.GroupHeading(g.CrashGroup)
		if explain.HasStack(g.Status.Frames) {
			function, _ = explain.Place(g.Status.Frames, g.Spec.Program)
		}
		links = append(links, text(separator), v.link(GroupPath(g.Namespace, g.Name), shorten(function)),
			text(" in "+shorten(name(g.Spec.Workload))))
	}
	if more := len(groups) - len(shown); more > 0 {
		links = append(links, textf(" and %d more", more))
	}
	return all(links...)
}

// tag returns a short text in the color of a state.
func tag(s state, label string) node { return class("span", fmt.Sprint("tag t", int(s)), text(label)) }

// name returns the name of a workload without its kind.
func name(workload string) string { return workload[strings.IndexByte(workload, '/')+1:] }
