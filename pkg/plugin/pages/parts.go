// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/util/bytesize"
	"example.io/coredump/pkg/util/safetext"
)

// stored says whether the dump or the log of a crash was stored.
func (v View) stored(c *v1alpha1.PodCrash) string {
	switch {
	case c.Spec.Process.Exit == nil:
		return v.core(c)
	case c.Status.Log == v1alpha1.LogStored:
		return "log"
	}
	return ""
}

// core describes what became of a core in a few words.
func (v View) core(c *v1alpha1.PodCrash) string {
	switch s := c.Status.Core; s.State {
	case v1alpha1.CoreStored:
		if s.Size > 0 {
			return "dump, " + bytesize.Format(s.Size)
		}
		return "dump"
	case v1alpha1.CorePending:
		if explain.IsOverdue(c, v.Now) {
			return "dump overdue"
		}
		return "dump follows"
	}
	return "no dump"
}

// clockTime returns an absolute time.
func clockTime(t time.Time) string { return t.UTC().Format("2 Jan 2006 15:04:05 UTC") }

// pathText returns a text that breaks after a slash if it is too long for a line.
func pathText(s string) node {
	return each(strings.SplitAfter(s, "/"), func(part string) node { return all(text(part), el("wbr", nil)) })
}

func heading(s string) node { return el("h2", nil, text(s)) }

// part returns a heading with its content, or nil if all content is nil.
func part(title string, content ...node) node {
	if !slices.ContainsFunc(content, func(n node) bool { return n != nil }) {
		return nil
	}
	return all(heading(title), all(content...))
}

// lead returns a paragraph below the title, or nil for an empty text.
func lead(s string) node {
	if s == "" {
		return nil
	}
	return class("p", "lead", text(s))
}

// fact returns an item of a description list, or nil if its content is nil.
func fact(label string, content node) node {
	if content == nil {
		return nil
	}
	return el("div", nil, el("dt", nil, text(label)), el("dd", nil, content))
}

// sentences returns each text on a line of its own, or nil if all are empty.
func sentences(texts ...string) node {
	if strings.Join(texts, "") == "" {
		return nil
	}
	return each(texts, func(s string) node {
		if s == "" {
			return nil
		}
		return el("p", nil, text(s))
	})
}

func copyButton(label, s string) node { return el("button", attributes{"data-copy", s}, text(label)) }

func copyStacks(s *v1alpha1.CrashSummary) node {
	return copyButton("Copy the stacks of all threads", safetext.Restore(stackText(s)))
}

// commands returns the commands for a dump, or the text missing if there is none.
func (v View) commands(namespace, name, missing string) node {
	if !explain.IsCrashName(namespace, name) {
		return class("p", "dim", text(missing))
	}
	return each([]string{"debug", "download"}, func(verb string) node { return v.pluginCommand(verb+" "+name, namespace) })
}

// downloads returns the commands that download the heap dump and the files of an explanation.
func (v View) downloads(e *explain.Explanation, namespace string) node {
	section := func(title string, c explain.Command) node {
		if c.Arguments == "" {
			return nil
		}
		return part(title, class("p", "dim", text(c.Purpose+":")), v.pluginCommand(c.Arguments, namespace))
	}
	return all(section("Heap dump", e.HeapDump), heapHolders(e.Holders), section("Files", e.Files))
}

// pluginCommand returns a command of the plugin for a namespace.
func (v View) pluginCommand(arguments, namespace string) node {
	return command("kubectl coredump "+arguments+" ", "-n "+namespace, v.Flags)
}

// command returns a command with a button to copy it. Its middle stays in one line.
func command(begin, middle, end string) node {
	return class("div", "command", el("code", nil, verbatim(begin), class("span", "whole", verbatim(middle)), verbatim(end)),
		copyButton("Copy", begin+middle+end))
}
