// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/words"
)

// maxPresentLines limits the size of the first page. It fits the details of all workloads for which
// package triage reads logs.
const maxPresentLines = 200

// Present is the result of Cluster.Present: what fails now.
type Present struct {
	// Lines are the lines of kubectl coredump info. The first one is the heading.
	Lines []PresentLine
	// AllNamespaces is true if the lines cover the whole cluster.
	AllNamespaces bool
	// Problem says why there are no lines, or is "".
	Problem string
	// Recovered reports whether the workload of a group was known to run again after the group's
	// last crash, when the overview was read. It can be nil.
	Recovered func(*v1alpha1.CrashGroup) bool
}

// PresentLine is a line of an overview. The zero value separates two items.
type PresentLine struct {
	Depth int
	Text  string
	// Section names the namespace under which the overview lists the line, or is "".
	Section string
	// Gap is true if Text says what the overview lacks. No filter hides it.
	Gap bool
	// Workload is the name with which Text begins, or "".
	Namespace, Workload string
	// Restarts are those of the container in Text, in all failing pods. OtherRestarts are the most
	// restarts of a further container that keeps crashing.
	Restarts, OtherRestarts int64
	// Began is the beginning of the failure, or zero.
	Began time.Time
	// Pod is its newest failing pod, and Statuses are the words of kubectl get pods for the
	// failure. A filter finds both.
	Pod      string
	Statuses []string
	// RecordedAs is the workload of its crash groups. It is empty unless it crashes and has groups.
	RecordedAs string
	// Group is the name of the crash group with which it fails, or "". In a line without Workload,
	// it is the group of the run's other failure.
	Group string
	// Title is the part of Text that is the title of the workload's crash, or "".
	Title string
}

func (p Present) recovered(g assessedGroup) bool {
	return p.Recovered != nil && p.Recovered(g.CrashGroup)
}

// present returns the overview with which the first page begins, and the groups that it shows.
// selected is true if f is not empty, and something in the overview matches it.
func (v View) present(p Present, groups []assessedGroup, f filter) (
	overview node, shown []*v1alpha1.CrashGroup, selected bool,
) {
	if p.Problem != "" {
		return class("p", "warning", text("Warning: "+p.Problem)), nil, false
	} else if len(p.Lines) == 0 {
		return nil, nil, false
	}
	title := heading(p.Lines[0].Text)
	items := v.items(p.Lines[1:])
	if f != "" {
		isCard := func(i item) bool { return i.workloads() > 0 }
		hasCards := slices.ContainsFunc(items, isCard)
		v.filtered = true
		if items, selected = v.matchingItems(items, groups, f); slices.ContainsFunc(items, isCard) {
			title = heading("Failures that match the filter")
		} else if hasCards || !selected {
			title = nil
		}
	}
	var content []node
	left := maxPresentLines
	hidden := 0
	for _, i := range items {
		visible := i[:min(len(i), left)]
		left -= len(visible)
		if i[len(i)-1].Gap {
			visible = i
		}
		hidden += i[len(visible):].workloads()
		if len(visible) > 0 {
			box, linked := v.box(visible, groups)
			content = append(content, box)
			shown = append(shown, linked...)
		}
	}
	if hidden > 0 {
		content = append(content, class("p", "dim", textf("Not shown: %s. Use the filter to find them.", words.Count(hidden, "failing workload"))))
	}
	return class("section", "present", title, all(content...)), shown, selected
}

// item contains the lines about a failure and its consequences, or a paragraph of notes.
type item []PresentLine

// items divides the lines of an overview, and names the holders of full Java heaps in them.
func (v View) items(lines []PresentLine) (items []item) {
	begins := true
	for _, l := range lines {
		if holder := v.holders[GroupPath(l.Namespace, l.Group)]; holder != "" && l.Title != "" {
			l.Text = strings.Replace(l.Text, l.Title, cause.FullJavaHeap+": "+holder, 1)
		}
		unrelated := l.Workload != "" && l.Depth == 0
		switch {
		case l.Text == "":
		case begins, unrelated:
			items = append(items, item{l})
		default:
			items[len(items)-1] = append(items[len(items)-1], l)
		}
		begins = l.Text == ""
	}
	return items
}

// workloads returns the number of lines that name a failing workload.
func (i item) workloads() (n int) {
	for _, l := range i {
		if l.Workload != "" {
			n++
		}
	}
	return n
}

// matchingItems returns the cards that match a filter, and those lines of the notes that match it
// or are gaps. selected is true if anything matches.
func (v View) matchingItems(items []item, groups []assessedGroup, f filter) (matching []item, selected bool) {
	matches := func(i item) bool {
		found := f.matches(func() entry { return v.itemEntry(i, groups) })
		selected = selected || found
		return found
	}
	for _, i := range items {
		if i.workloads() == 0 {
			i = slices.DeleteFunc(i, func(l PresentLine) bool { return !l.Gap && !matches(item{l}) })
		} else if !matches(i) {
			continue
		}
		if len(i) > 0 {
			matching = append(matching, i)
		}
	}
	return matching, selected
}

// itemEntry returns an item with the groups of its failures, for a filter.
func (v View) itemEntry(i item, groups []assessedGroup) entry {
	e := entry{active: true}
	e.shown, _ = v.box(i, groups)
	for _, l := range i {
		e.namespaces = append(e.namespaces, l.Section, l.Namespace)
		e.fields = append(append(e.fields, l.Pod, l.RecordedAs), l.Statuses...)
		if l.Workload+l.Group == "" {
			continue
		}
		if g := slices.IndexFunc(groups, func(g assessedGroup) bool { return g.explains(l) }); g >= 0 {
			v.addGroup(&e, &groups[g])
		} else if crashgroup.BeganRecently(l.Began, v.Now) {
			e.isNew = true
		}
	}
	return e
}

// box returns an item, and the groups to which it has links.
func (v View) box(i item, groups []assessedGroup) (box node, linked []*v1alpha1.CrashGroup) {
	kind := "note"
	if i.workloads() > 0 {
		kind = "failure"
	}
	var lines []node
	if v.current.AllNamespaces && i[0].Section != "" && (kind == "failure" || v.filtered) {
		lines = append(lines, class("span", "namespace", text("namespace "+i[0].Section)))
	}
	for _, l := range i {
		style := fmt.Sprint("d", min(l.Depth, 6))
		content := text(l.Text)
		g := l.group(groups)
		switch {
		case l.Gap:
			style = "warning"
		case l.Workload == "" && g == nil:
			style = "dim " + style
		case l.Workload == "":
			style = "dim " + style
			content = all(v.link(GroupPath(g.Namespace, g.Name), l.Text), text(" · "+v.crashCount(*g)))
		case g == nil:
			content = v.failure(l)
		default:
			content = v.failureWithGroup(l, g)
		}
		if g != nil {
			linked = append(linked, g.CrashGroup)
		}
		lines = append(lines, class("p", style, content))
	}
	return class("div", kind, lines...), linked
}

// failure returns the line of a workload. If that crashes and has groups, its name leads to them.
func (v View) failure(l PresentLine) node {
	subject := el("b", nil, text(l.Workload))
	if l.RecordedAs != "" {
		subject = v.filterLink(filter(inNamespace+l.Namespace+" "+name(l.RecordedAs)), l.Workload)
	}
	return all(subject, text(strings.TrimPrefix(l.Text, l.Workload)))
}

// explains reports whether the workload of a line fails with the group, which has just crashed.
func (a assessedGroup) explains(l PresentLine) bool {
	return a.Namespace == l.Namespace && a.Name == l.Group && a.assessment.Active
}

// group returns the group of the line if that is active and needs no row of its own, or nil.
func (l PresentLine) group(groups []assessedGroup) *assessedGroup {
	for i, g := range groups {
		if g.explains(l) && g.state != onOneNode {
			return &groups[i]
		}
	}
	return nil
}

// failureWithGroup is like failure, and replaces the row of the result of l.group.
func (v View) failureWithGroup(l PresentLine, g *assessedGroup) node {
	heading, _ := v.groupHeading(g.CrashGroup)
	rest := strings.TrimPrefix(l.Text, l.Workload)
	switch {
	case strings.Contains(rest, heading):
	case l.Title != "" && strings.Contains(rest, l.Title): // the log has given a better title
		heading = l.Title
	default: // the link needs a text
		rest += "; " + heading
	}
	before, after, _ := strings.Cut(rest, heading)
	first := crashgroup.FirstSeenWithNoun(g.CrashGroup, v.Now)
	history := join(", ", shorten(g.details), v.crashCount(*g), shorten(first))
	return all(el("b", nil, text(l.Workload)), text(before), v.link(GroupPath(g.Namespace, g.Name), heading), text(after),
		el("small", nil, badge(g.state, true), text(" "+history)))
}
