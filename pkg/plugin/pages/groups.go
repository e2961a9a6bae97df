// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/util/words"
)

// The limits of the first page, so that it stays below 100 KB. A section can use the rows that the
// others leave, but reservedRows of each less urgent section remain.
const (
	maxRows      = 55
	reservedRows = 8
	maxLinks     = 12
	maxText      = 80
)

// row is a line in a section: a crash group, or all groups of a suspicious node.
type row struct{ groups []assessedGroup }

// firstPage returns the page with all groups, which are the result of assess, and the snapshots. It
// shows only those that contain all words of the filter.
func (v View) firstPage(groups []assessedGroup, snapshots Snapshots, filter string) []byte {
	var sections [states][]row
	crashes := int64(0)
	found := 0
	for _, g := range groups {
		if !matches(g, filter) {
			continue
		}
		crashes += g.Status.Count
		found++
		rows := &sections[g.state]
		i := -1
		if g.state == onOneNode {
			i = slices.IndexFunc(*rows, func(r row) bool { return r.groups[0].node == g.node })
		}
		if i >= 0 {
			(*rows)[i].groups = append((*rows)[i].groups, g)
		} else {
			*rows = append(*rows, row{[]assessedGroup{g}})
		}
	}
	summary := fmt.Sprintf("%s in %s", words.Count(crashes, "crash"), words.Count(found, "group"))
	if filter != "" {
		summary += fmt.Sprintf(" of %s", words.Number(len(groups)))
	}
	if len(v.warnings) > 0 {
		summary = "at least " + summary
	}
	snapshots = snapshots.matching(filter)
	var crashTable node
	if found > 0 || len(snapshots.Items) == 0 {
		crashTable = v.sections(sections, found, filter)
	}
	if len(snapshots.Items) > 0 {
		summary += ", " + words.Count(len(snapshots.Items), "snapshot")
	}
	return v.page("Crashes",
		el("h1", attributes{"class", "hidden"}, text("Crashes")),
		el("form", attributes{"role", "search"},
			el("input", attributes{
				"type", "search", "name", "filter", "id", "filter", "value", filter,
				"aria-label", "Filter", "placeholder", "Function, workload, version, node …",
			}),
			el("button", nil, text("Filter")), class("span", "dim", text(summary))),
		crashTable, v.snapshots(snapshots))
}

// matches reports whether a group contains all words of a filter.
func matches(g assessedGroup, filter string) bool {
	if filter == "" {
		return true
	}
	texts := []string{g.Namespace, g.Name, g.Spec.Workload, g.Spec.Program, g.Spec.SignalName, g.Status.Text, g.label, titles[g.state]}
	for _, f := range g.Status.Frames {
		texts = append(texts, f.Function, f.File)
	}
	for _, version := range g.Status.Versions {
		texts = append(texts, version.Image, version.Version)
	}
	for _, n := range g.Status.Nodes {
		texts = append(texts, n.Name)
	}
	return containsWords(filter, texts...)
}

// containsWords reports whether the texts contain all words of a filter.
func containsWords(filter string, texts ...string) bool {
	wanted := strings.Fields(strings.ToLower(filter))
	all := strings.ToLower(strings.Join(texts, "\n"))
	return !slices.ContainsFunc(wanted, func(w string) bool { return !strings.Contains(all, w) })
}

func (v View) sections(sections [states][]row, found int, filter string) node {
	switch {
	case found == 0 && len(v.warnings) > 0:
		return class("p", "empty", text("This list is incomplete."))
	case found == 0 && filter != "":
		return class("p", "empty", text("No crash matches the filter. "), v.link("", "Show all"))
	case found == 0:
		return class("p", "empty", text("Nothing has crashed."))
	}
	bodies := make([]node, states)
	left := maxRows
	for state, rows := range sections {
		reserved := 0
		for _, later := range sections[state+1:] {
			reserved += min(len(later), reservedRows)
		}
		shown := rows[:min(len(rows), left-reserved)]
		left -= len(shown)
		if len(rows) > 0 {
			bodies[state] = v.section(state, shown, len(rows)-len(shown))
		}
	}
	headings := []string{"Crashed in", "Workload", "History", "Last 14 days", "Since yesterday", "Total", "Last crash"}
	return class("table", "crashes", el("thead", nil, el("tr", nil, each(headings, func(s string) node {
		return el("th", attributes{"scope", "col"}, text(s))
	}))), all(bodies...))
}

// section returns a part of the table. more is the number of rows that are left out.
func (v View) section(s int, rows []row, more int) node {
	var rest node
	if more > 0 {
		rest = el("tr", nil, el("td", attributes{"colspan", 7, "class", "dim"},
			text(words.Number(more)+" more. Use the filter to find them.")))
	}
	return el("tbody", attributes{"class", fmt.Sprint("s", s)},
		el("tr", nil, el("th", attributes{"colspan", 7, "scope", "rowgroup"}, el("h2", nil, text(titles[s])))),
		each(rows, v.row), rest)
}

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
	numbers := all(cell(v.sparkline(days)), cell(text(words.Number(recent))), cell(text(words.Number(total))), cell(text(table.Age(last, v.Now))))
	if g.state == onOneNode {
		crashes := el("small", nil, text("Suspect the machine, not the programs. These functions crash on no other node: "), v.links(r.groups))
		return el("tr", nil, cell(el("b", nil, text(g.node)), crashes), cell(text("several")),
			cell(tag(g.state, words.Count(len(r.groups), "function"))), numbers)
	}
	function, location := groupPlace(g.CrashGroup)
	why := join(" · ", groupReason(g.CrashGroup), shorten(location))
	var first node
	if s := &g.Status; g.state == isNew || g.state == hasEnded && v.Now.Sub(s.FirstTime.Time) < 7*day {
		first = el("small", nil, text(shorten(crashgroup.FirstSeen(g.CrashGroup, v.Now))))
	}
	return el("tr", nil,
		cell(v.link(GroupPath(g.Namespace, g.Name), shorten(function)), el("small", nil, text(why))),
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
		function, _ := groupPlace(g.CrashGroup)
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
