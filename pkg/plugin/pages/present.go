// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"net/url"
	"strings"
)

// maxPresentLines limits the overview on the first page. That of one namespace is shorter.
const maxPresentLines = 60

// Present is the result of Cluster.Present: what fails now.
type Present struct {
	// Lines are the lines of kubectl coredump info. The first one is the heading.
	Lines []PresentLine
	// Problem says why there are no lines, or is "".
	Problem string
	// Recovered reports whether a workload is known to run without a failure. It can be nil.
	Recovered func(namespace, workload string) bool
}

// PresentLine is a line of an overview. The zero value separates two items.
type PresentLine struct {
	Depth int
	Text  string
	// Workload is the name with which Text begins, or "". Crashes is true if it fails by crashing.
	Namespace, Workload string
	Crashes             bool
}

func (p Present) recovered(g assessedGroup) bool {
	return p.Recovered != nil && p.Recovered(g.Namespace, g.Spec.Workload)
}

// present returns the overview with which the first page begins.
func (v View) present(p Present) node {
	if p.Problem != "" {
		return class("p", "dim", text(p.Problem))
	} else if len(p.Lines) == 0 {
		return nil
	}
	lines := p.Lines[1:]
	if len(lines) > maxPresentLines {
		lines = append(lines[:maxPresentLines:maxPresentLines], PresentLine{}, PresentLine{Text: "kubectl coredump info -A" + v.Flags + " shows the rest."})
	}
	var items, item []node
	kind := "note"
	for _, l := range append(lines, PresentLine{}) {
		switch {
		case l.Workload != "":
			kind = "failure"
			item = append(item, class("p", fmt.Sprint("d", min(l.Depth, 6)), v.failure(l)))
		case l.Text != "":
			item = append(item, class("p", fmt.Sprint("dim d", min(l.Depth, 6)), text(l.Text)))
		case item != nil:
			items = append(items, class("div", kind, item...))
			item = nil
			kind = "note"
		}
	}
	return class("section", "present", el("h2", nil, text(p.Lines[0].Text)), all(items...))
}

// failure returns the line of a workload. If that crashes, its name leads to its groups.
func (v View) failure(l PresentLine) node {
	subject := el("b", nil, text(l.Workload))
	if l.Crashes {
		subject = v.link("?filter="+url.QueryEscape("namespace:"+l.Namespace+" "+name(l.Workload)), l.Workload)
	}
	return all(subject, text(strings.TrimPrefix(l.Text, l.Workload)))
}
