// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/util/words"
)

// maxPresentLines limits the overview on the first page. That of one namespace is shorter.
const maxPresentLines = 200

// Present is the result of Cluster.Present: what fails now.
type Present struct {
	// Lines are the lines of kubectl coredump info. The first one is the heading.
	Lines []PresentLine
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
	// Workload is the name with which Text begins, or "". Crashes is true if it fails by crashing.
	Namespace, Workload string
	Crashes             bool
	// Group is the name of the crash group with which it fails, or "".
	Group string
}

func (p Present) recovered(g assessedGroup) bool {
	return p.Recovered != nil && p.Recovered(g.CrashGroup)
}

// present returns the overview with which the first page begins, and the groups that it shows.
func (v View) present(p Present, groups []assessedGroup) (overview node, shown []*v1alpha1.CrashGroup) {
	if p.Problem != "" {
		return class("p", "dim", text(p.Problem)), nil
	} else if len(p.Lines) == 0 {
		return nil, nil
	}
	lines := p.Lines[1:]
	if len(lines) > maxPresentLines {
		lines = append(lines[:maxPresentLines:maxPresentLines], PresentLine{}, PresentLine{Text: "kubectl coredump info -A" + v.Flags + " shows the rest."})
	}
	var items, item []node
	kind := "note"
	for _, l := range append(lines, PresentLine{}) {
		unrelated := l.Workload != "" && l.Depth == 0 // a long overview has no empty line before it
		if ends := l.Text == "" || unrelated; ends && item != nil {
			items = append(items, class("div", kind, item...))
			item = nil
			kind = "note"
		}
		switch {
		case l.Workload != "":
			kind = "failure"
			content := v.failure(l)
			if g := l.group(groups); g != nil {
				content = v.failureWithGroup(l, g)
				shown = append(shown, g.CrashGroup)
			}
			item = append(item, class("p", fmt.Sprint("d", min(l.Depth, 6)), content))
		case l.Text != "":
			item = append(item, class("p", fmt.Sprint("dim d", min(l.Depth, 6)), text(l.Text)))
		}
	}
	return class("section", "present", el("h2", nil, text(p.Lines[0].Text)), all(items...)), shown
}

// failure returns the line of a workload. If that crashes, its name leads to its groups.
func (v View) failure(l PresentLine) node {
	subject := el("b", nil, text(l.Workload))
	if l.Crashes {
		subject = v.filterLink(inNamespace+l.Namespace+" "+name(l.Workload), l.Workload)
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
	heading, _ := explain.GroupHeading(g.CrashGroup)
	rest := strings.TrimPrefix(l.Text, l.Workload)
	if !strings.Contains(rest, heading) { // the log has given a better title, but the link needs a text
		rest += "; " + heading
	}
	before, after, _ := strings.Cut(rest, heading)
	first := crashgroup.FirstSeenWithNoun(g.CrashGroup, v.Now)
	history := join(", ", shorten(g.details), words.Count(g.Status.Count, "crash"), shorten(first))
	return all(el("b", nil, text(l.Workload)), text(before), v.link(GroupPath(g.Namespace, g.Name), heading), text(after),
		el("small", nil, badge(g.state, true), text(" "+history)))
}
