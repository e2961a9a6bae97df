// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"net/url"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/safetext"
)

// filter is the content of the search box. It selects the cards, notes and rows of the first page
// that match all its words, in any letter case.
type filter string

// These words of a filter select by a property, and not by a text.
const (
	onlyActive  = "is:active"
	onlyNew     = "is:new"
	inNamespace = "namespace:"
)

// entry is a part of the first page, as a filter sees it.
type entry struct {
	// shown is what the page shows of the entry, and fields are further texts.
	shown      node
	fields     []string
	namespaces []string
	active     bool
	isNew      bool
}

// matches reports whether an entry matches all words. It does not call describe without words.
func (f filter) matches(describe func() entry) bool {
	if f == "" {
		return true
	}
	e := describe()
	fields := safetext.Restore(strings.Join(slices.Concat(e.namespaces, e.fields), "\n"))
	all := strings.ToLower(visibleText(e.shown) + "\n" + fields)
	return !slices.ContainsFunc(strings.Fields(strings.ToLower(string(f))), func(word string) bool {
		switch namespace, isNamespace := strings.CutPrefix(word, inNamespace); {
		case isNamespace:
			return !slices.Contains(e.namespaces, namespace)
		case word == onlyActive:
			return !e.active
		case word == onlyNew:
			return !e.isNew
		}
		return !strings.Contains(all, word)
	})
}

// hasText reports whether a word of the filter selects by a text.
func (f filter) hasText() bool {
	return slices.ContainsFunc(strings.Fields(strings.ToLower(string(f))), func(word string) bool {
		return word != onlyActive && word != onlyNew && !strings.HasPrefix(word, inNamespace)
	})
}

// with returns the filter with a further word.
func (f filter) with(word string) filter {
	if slices.Contains(strings.Fields(strings.ToLower(string(f))), word) {
		return f
	}
	return filter(join(" ", string(f), word))
}

// addGroup adds the fields of a group to an entry.
func (v View) addGroup(e *entry, g *assessedGroup) {
	s := &g.Status
	e.namespaces = append(e.namespaces, g.Namespace)
	e.active = e.active || g.assessment.Active
	e.isNew = e.isNew || g.assessment.State == crashgroup.New
	e.fields = append(e.fields, g.Name, g.Spec.Workload, g.Spec.Program, g.Spec.SignalName, s.Text, s.Title,
		g.details, g.assessment.Label, titles[g.state], v.logLines[GroupPath(g.Namespace, g.Name)])
	if holder := v.holders[GroupPath(g.Namespace, g.Name)]; holder != "" {
		e.fields = append(e.fields, cause.FullJavaHeap, holder)
	}
	if crash.GroupExitKind(g.CrashGroup) == v1alpha1.ErrorOutOfMemory {
		e.fields = append(e.fields, crash.OOMKilled)
	}
	for _, f := range s.Frames {
		e.fields = append(e.fields, f.Function, f.File)
	}
	for _, version := range s.Versions {
		e.fields = append(e.fields, version.Image, version.Version)
	}
	for _, n := range s.Nodes {
		e.fields = append(e.fields, n.Name)
	}
}

// FilterPath returns the path of the first page with a filter, relative to View.Base.
func FilterPath(words string) string { return "?filter=" + url.QueryEscape(words) }

// filterLink returns a link to the first page with a filter.
func (v View) filterLink(f filter, label string) node {
	path := FilterPath(string(f))
	if v.waits {
		path += "&" + waitParameter + "=true"
	}
	return v.link(path, label)
}

// waitLink returns a link to the first page without time limits.
func (v View) waitLink(f filter, label string) node {
	v.waits = true
	return v.filterLink(f, label)
}

// filterForm returns the search box and its buttons, followed by a summary of what they select.
func (v View) filterForm(f filter, summary string) node {
	var keepsWaiting node
	if v.waits {
		keepsWaiting = el("input", attributes{"type", "hidden", "name", waitParameter, "value", "true"})
	}
	// With autocomplete, the button Back of a browser would restore the text of the next page.
	return el("form", attributes{"role", "search", "autocomplete", "off"},
		el("input", attributes{
			"type", "search", "name", "filter", "id", "filter", "value", f,
			"aria-label", "Filter", "placeholder", "Function, workload, version, node …",
		}),
		keepsWaiting, el("button", nil, text("Filter")),
		v.filterLink(f.with(onlyActive), "Only active"), v.filterLink(f.with(onlyNew), "Only new"),
		class("span", "dim", text(summary)))
}
