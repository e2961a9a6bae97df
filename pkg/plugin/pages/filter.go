// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"net/url"
	"slices"
	"strings"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/table"
)

// These words of a filter select groups by a property, and not by their texts.
const (
	onlyActive  = "is:active"
	onlyNew     = "is:new"
	inNamespace = "namespace:"
)

// matches reports whether a group matches all words of a filter.
func matches(g assessedGroup, filter string) bool {
	if filter == "" {
		return true
	}
	texts := []string{g.Namespace, g.Name, g.Spec.Workload, g.Spec.Program, g.Spec.SignalName, g.Status.Text, g.Status.Title, g.label, titles[g.state]}
	for _, f := range g.Status.Frames {
		texts = append(texts, f.Function, f.File)
	}
	for _, version := range g.Status.Versions {
		texts = append(texts, version.Image, version.Version)
	}
	for _, n := range g.Status.Nodes {
		texts = append(texts, n.Name)
	}
	return !slices.ContainsFunc(strings.Fields(filter), func(word string) bool {
		namespace, isNamespace := strings.CutPrefix(word, inNamespace)
		switch {
		case isNamespace:
			return g.Namespace != namespace
		case word == onlyActive:
			return !g.assessment.Active
		case word == onlyNew:
			return g.assessment.State != crashgroup.New
		}
		return !containsWords(word, texts...)
	})
}

// filterLink returns a link to the first page with a filter.
func (v View) filterLink(filter, label string) node {
	return v.link("?filter="+url.QueryEscape(filter), label)
}

// namespaces sums up the groups of several namespaces.
func (v View) namespaces(totals table.Totals) node {
	first, others := totals.MostUrgent()
	if len(first) == 0 {
		return nil
	}
	return all(heading("By namespace"), el("ul", nil, each(first, func(t table.Total) node {
		return el("li", nil, v.filterLink(inNamespace+t.Namespace, t.Namespace), text(": "+t.String()))
	})), class("p", "dim", text(others)))
}

// containsWords reports whether the texts contain all words of a filter.
func containsWords(filter string, texts ...string) bool {
	wanted := strings.Fields(strings.ToLower(filter))
	all := strings.ToLower(strings.Join(texts, "\n"))
	return !slices.ContainsFunc(wanted, func(w string) bool { return !strings.Contains(all, w) })
}
