// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/plugin/explain"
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

// firstPage returns the page with what fails now, the groups, which are the result of assess, and
// the snapshots. It shows only those that match the filter.
func (v View) firstPage(groups []assessedGroup, snapshots Snapshots, f filter) []byte {
	overview, inOverview, selected := v.present(v.current, groups, f)
	if f != "" { // each group that matches has a row
		inOverview = nil
	}
	var sections [states][]row
	var found []assessedGroup
	totals := table.Totals{}
	var namespaces []string
	for _, g := range groups {
		section := g.state
		if section != onOneNode && g.assessment.Active && !v.current.recovered(g) {
			section = isRecent
		}
		if !f.matches(func() entry { return v.rowEntry(g, section) }) {
			continue
		}
		v.age = max(v.age, v.Now.Sub(g.Status.FirstTime.Time))
		found = append(found, g)
		namespaces = append(namespaces, g.Namespace)
		totals.Add(g.CrashGroup, g.assessment, v.mark(g) != "")
		if slices.Contains(inOverview, g.CrashGroup) {
			continue
		}
		rows := &sections[section]
		i := -1
		if section == onOneNode {
			i = slices.IndexFunc(*rows, func(r row) bool { return r.groups[0].node == g.node })
		}
		if i >= 0 {
			(*rows)[i].groups = append((*rows)[i].groups, g)
		} else {
			*rows = append(*rows, row{[]assessedGroup{g}})
		}
	}
	summary := fmt.Sprintf("%s in %s", v.crashCount(found...), words.Count(len(found), "group"))
	if len(found) < len(groups) {
		summary += fmt.Sprintf(" of %s", words.Number(len(groups)))
	}
	if len(v.warnings) > 0 {
		summary = "at least " + summary
	}
	snapshots = v.matching(snapshots, f)
	summary = join(", ", summary, snapshots.counts())
	for i := range snapshots.Items {
		namespaces = append(namespaces, snapshots.Items[i].Namespace)
	}
	if len(slices.Compact(namespaces)) == 1 {
		v.namespace = namespaces[0]
		summary += " (namespace " + v.namespace + ")"
	}
	var crashTable, unsearched, legend node
	if v.lacksLogLines && f.hasText() {
		unsearched = class("p", "warning", text("Warning: The filter has not searched all log lines, because some logs "+
			"have not arrived in time. "), v.waitLink(f, "Wait for them"))
	}
	if len(found) > len(inOverview) {
		crashTable = v.sections(sections)
	} else if len(found)+len(snapshots.Items) == 0 && !selected && unsearched == nil {
		crashTable = v.noCrashes(f)
	}
	if v.mark(found...) != "" {
		legend = class("p", "dim", text(waitingLegend))
	}
	return v.page("Crashes", el("h1", attributes{"class", "hidden"}, text("Crashes")), overview,
		v.filterForm(f, summary), unsearched, crashTable, legend, v.snapshots(snapshots, f), v.namespaces(totals, f))
}

// onlyPresent returns the first page after Cluster.Groups has failed with err.
func (v View) onlyPresent(err error, f filter) []byte {
	title, message := describeProblem(err)
	var again, none node
	if errors.Is(err, context.DeadlineExceeded) {
		again = v.waitLink(f, "Read them without a time limit")
	}
	overview, _, selected := v.present(v.current, nil, f)
	if f != "" && !selected {
		none = class("p", "empty", text("No failure matches the filter. "), v.filterLink("", "Show all"))
	}
	return v.page("Crashes", el("h1", attributes{"class", "hidden"}, text("Crashes")),
		class("p", "warning", text("Warning: "+title+". "+message+" "), again), overview, v.filterForm(f, ""), none)
}

// noCrashes replaces a table without rows.
func (v View) noCrashes(f filter) node {
	switch {
	case len(v.warnings) > 0:
		return class("p", "empty", text("This list is incomplete."))
	case f != "":
		return class("p", "empty", text("No crash matches the filter. "), v.filterLink("", "Show all"))
	}
	return class("p", "empty", text("No crash is recorded."))
}

func (v View) sections(sections [states][]row) node {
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
	return class("table", "crashes", el("thead", nil, el("tr", nil, each(v.columns(), func(c column) node {
		return el("th", attributes{"scope", "col", "class", c.class}, text(c.title))
	}))), all(bodies...))
}

// column is a column of the table of groups.
type column struct{ class, title string }

// columns returns the columns that can differ between rows. If all crashes are from the last hour,
// all charts and both counts would be equal.
func (v View) columns() []column {
	columns := []column{{"error", "Error"}, {"workload", "Workload"}, {"history", "History"}}
	if v.age >= time.Hour {
		period := "Last 14 days"
		if v.age < day {
			period = "First to last crash in 24 hours"
		}
		columns = append(columns, column{"spark", period}, column{"recent", "Since yesterday"})
	}
	return append(columns, column{"total", "Total"}, column{"last", "Last crash"})
}

// section returns a part of the table. more is the number of rows that are left out.
func (v View) section(s int, rows []row, more int) node {
	var rest node
	if more > 0 {
		rest = el("tr", nil, el("td", attributes{"colspan", len(v.columns()), "class", "dim"},
			text(words.Number(more)+" more. Use the filter to find them.")))
	}
	return el("tbody", nil,
		el("tr", nil, el("th", attributes{"colspan", len(v.columns()), "scope", "rowgroup"}, el("h2", nil, text(titles[s])))),
		each(rows, v.row), rest)
}

// row is a line in a section: a crash group, or all groups of a suspicious node.
type row struct{ groups []assessedGroup }

func (v View) row(r row) node {
	var last time.Time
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
	if v.age < day {
		overTime = v.hours(r.groups)
	}
	cells := v.describe(r)
	cells["spark"] = overTime
	cells["recent"] = text(words.Number(recent) + v.mark(r.groups...))
	cells["total"] = text(words.Number(total) + v.mark(r.groups...))
	cells["last"] = text(table.Age(last, v.Now))
	return el("tr", nil, each(v.columns(), func(c column) node { return class("td", c.class, cells[c.class]) }))
}

// describe returns the cells of a row that contain words, by the class of their column.
func (v View) describe(r row) map[string]node {
	g := r.groups[0]
	state := badge(g.state, slices.ContainsFunc(r.groups, v.isActive))
	if g.state == onOneNode {
		crashes := el("small", nil, text("Suspect the machine, not the programs. These functions crash on no other node: "), v.links(r.groups))
		return map[string]node{
			"error":    all(el("b", nil, text(g.node)), crashes),
			"workload": text("several"),
			"history":  all(state, text(" "+words.Count(len(r.groups), "function"))),
		}
	}
	title, location := v.groupHeading(g.CrashGroup)
	subtitle := cmp.Or(location, v.logLines[GroupPath(g.Namespace, g.Name)])
	var first node
	shortLived := g.state == hasEnded && v.Now.Sub(g.Status.FirstTime.Time) < 7*day
	if g.state == isNew || shortLived {
		first = el("small", nil, text(shorten(crashgroup.FirstSeenWithNoun(g.CrashGroup, v.Now))))
	}
	return map[string]node{
		"error":    all(v.link(GroupPath(g.Namespace, g.Name), shorten(title)), el("small", nil, text(shorten(subtitle)))),
		"workload": v.qualified(name(g.Spec.Workload), g.Namespace),
		"history":  all(state, text(" "+shorten(g.details)), first),
	}
}

// groupHeading returns the heading and the location with which the page of a group begins.
func (v View) groupHeading(g *v1alpha1.CrashGroup) (heading, location string) {
	if holder := v.holders[GroupPath(g.Namespace, g.Name)]; holder != "" {
		return cause.FullJavaHeap, holder
	}
	return explain.GroupHeading(g)
}

// qualified returns the name in a row, with its namespace unless all rows share that.
func (v View) qualified(name, namespace string) node {
	if namespace == v.namespace {
		return text(shorten(name))
	}
	return all(text(shorten(name)), el("small", nil, text(namespace)))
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

// name returns the name of a workload without its kind.
func name(workload string) string { return workload[strings.IndexByte(workload, '/')+1:] }

// rowEntry returns the row of a group in a section, for a filter.
func (v View) rowEntry(g assessedGroup, section state) entry {
	e := entry{shown: v.row(row{[]assessedGroup{g}}), fields: []string{titles[section]}}
	v.addGroup(&e, &g)
	return e
}

// namespaces sums up the groups of several namespaces.
func (v View) namespaces(totals table.Totals, f filter) node {
	first, others := totals.MostUrgent()
	if len(first) == 0 {
		return nil
	}
	return all(heading("By namespace"), el("ul", nil, each(first, func(t table.Total) node {
		return el("li", nil, v.filterLink(f.with(inNamespace+t.Namespace), t.Namespace), text(": "+t.String()))
	})), class("p", "dim", text(others)))
}
