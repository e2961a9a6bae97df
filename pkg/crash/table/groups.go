// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/safetext"
)

// CrashGroupColumns are the columns of "kubectl get crashgroups" and "kubectl coredump list
// --group".
var CrashGroupColumns = []Column[group]{
	{"Name", "Name of the group.", Always, func(g group) any { return name(g.Name) }},
	{"Workload", "Controller of the pods.", Wide, func(g group) any { return g.Spec.Workload }},
	{"Signal", "Signal that ended the processes.", Wide, func(g group) any { return g.Spec.SignalName }},
	{"Error", "First error of a typical crash.", Always, func(g group) any { return cmp.Or(crash.GroupReason(g), g.Spec.SignalName) }},
	{"Crashed In", "Function that crashed, and its line.", Always, func(g group) any { return crash.GroupCrashedIn(g) }},
	{"Count", "Number of crashes.", Always, func(g group) any { return g.Status.Count }},
	{"First", "Time since the first crash.", Always, func(g group) any { return &g.Status.FirstTime }},
	{"Last", "Time since the last crash.", Always, func(g group) any { return &g.Status.LastTime }},
	{"State", "Recent after a crash in the last 16 minutes or while repeats can wait, or active if its version still has pods; else quiet or ended.", Always,
		func(g group) any { return func(now time.Time) string { return crashgroup.Assess(g, now).Activity() } }},
	{"History", "Whether the group is new, and the version with which it began or ended.", Always,
		func(g group) any { return func(now time.Time) string { return crashgroup.Assess(g, now).Label } }},
	{"Since Version", "First version that crashed.", Wide, sinceVersion},
	{"Newest Dump", "Name of the newest dump that can be downloaded.", Wide, newestDump},
	{"Versions", "Number of versions that crashed.", Wide, func(g group) any { return len(g.Status.Versions) }},
	{"Nodes", "Number of nodes with crashes.", Wide, func(g group) any { return len(g.Status.Nodes) }},
	{"New In", "Version that introduced the bug, if the crashes prove that.", Wide, func(g group) any { return g.Status.NewIn }},
	{"Ended With", "Version that repaired the bug, if the crashes prove that.", Wide, func(g group) any { return g.Status.EndedWith }},
}

func sinceVersion(g group) any {
	versions := g.Status.Versions
	if len(versions) == 0 {
		return None
	}
	return crashgroup.NameOf(&g.Status, &versions[0], versions...)
}

func newestDump(g group) any {
	if g.Status.NewestDump == "" {
		return None
	}
	return name(g.Status.NewestDump)
}

// FitGroups shortens the errors and the locations in a table of CrashGroupColumns, so that its
// lines without the wide columns have at most width characters. Other cells are never cut, so very
// long names exceed the width.
func FitGroups(t *metav1.Table, width int) {
	const padding, shortest = 3, 12 // kubectl puts the padding between columns
	widths := make([]int, len(CrashGroupColumns))
	excess := -width - padding
	for i, c := range CrashGroupColumns {
		widths[i] = len(c.Name)
		for _, row := range t.Rows {
			widths[i] = max(widths[i], len(row.Cells[i].(string)))
		}
		if c.Priority == Always {
			excess += widths[i] + padding
		}
	}
	reason := groupColumn("Error")
	location := reason + 1
	if excess > 0 {
		history := groupColumn("History")
		excess -= widths[history] - shortenHashes(t, history)
	}
	if excess <= 0 {
		return
	}
	excess -= widths[reason]
	widths[reason] = len("Error")
	for _, row := range t.Rows { // details, as in "null pointer, field at offset 24", are omitted first
		text, _, _ := strings.Cut(row.Cells[reason].(string), ", ")
		text, _, _ = strings.Cut(strings.TrimPrefix(text, "Error: "), ": ") // only its code describes an Error of Node.js
		row.Cells[reason] = text
		widths[reason] = max(widths[reason], len(text))
	}
	for excess += widths[reason]; excess > 0; excess-- {
		if widths[reason] > shortest && 3*widths[reason] > 2*widths[location] {
			widths[reason]--
		} else if widths[location] > shortest {
			widths[location]--
		}
	}
	for _, row := range t.Rows {
		row.Cells[reason] = shortError(row.Cells[reason].(string), widths[reason])
		row.Cells[location] = shortLocation(row.Cells[location].(string), widths[location])
	}
	distinguishGroups(t, widths[location])
}

// longHash matches the name of a commit, which is often the tag of an image.
var longHash = regexp.MustCompile(`([0-9a-f]{8})[0-9a-f]{24,}`)

// shortenHashes cuts the hashes in a column, and returns its new width.
func shortenHashes(t *metav1.Table, column int) (width int) {
	width = len(CrashGroupColumns[column].Name)
	for _, row := range t.Rows {
		text := longHash.ReplaceAllString(row.Cells[column].(string), "$1...")
		row.Cells[column] = text
		width = max(width, len(text))
	}
	return width
}

// qualifier matches the package before the name of a type.
var qualifier = regexp.MustCompile(`^(\w+\.)+`)

// shortError omits the package of a long type, and then the end of the error.
func shortError(err string, width int) string {
	if len(err) > width {
		err = qualifier.ReplaceAllString(err, "")
	}
	return safetext.Line(err, width)
}

// optional matches the parts of a location that can be omitted, the least important one first: the
// files, a dependency or a dispatcher, and the mark of distinguishGroups.
var optional = []*regexp.Regexp{
	regexp.MustCompile(` \([^()]*\)`),
	regexp.MustCompile(`, (inside|reached through) \S+`),
	regexp.MustCompile(` \[.*\]$`),
}

// shortLocation omits the optional parts of a long location, and then the beginning of the
// function, which is its namespace.
func shortLocation(location string, width int) string {
	for _, part := range optional {
		if len(location) > width {
			location = part.ReplaceAllString(location, "")
		}
	}
	return safetext.Tail(location, min(width, len(location)))
}
