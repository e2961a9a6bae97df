// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/answer"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/inquiry"
)

// answer writes what fails now, and then the group, the crash or the runs of an answer.
func (d describer) answer(a *answer.Answer, namespace string, all bool) {
	e := &a.Explanation
	before := present(e.Present)
	if before != nil && (a.Run != nil || a.Record.PodCrash != nil) {
		before = append(before, "")
	}
	d.raw(before)
	short := func(kind, name string) {
		downloads := safe(e.Downloads(d.app.Scope(namespace))...)
		d.short(e, len(before)+lastLines+len(downloads))
		d.last(e, namespace, kind, name)
		d.raw(downloads)
	}
	switch {
	case a.Group != nil && all:
		d.group(a.Group, e)
	case a.Group != nil:
		short("Group", a.Group.Name)
	case a.Healthy != "" && !all:
		d.lines(a.Healthy, e.Unread)
	case a.Run != nil:
		for _, other := range a.Others {
			d.run(&other, &other.Explanation, namespace, all, len(before))
			fmt.Fprintln(d.w)
		}
		d.run(a.Run, e, namespace, all, len(before))
	case a.Record.PodCrash == nil:
		d.lines(e.Unread)
	case all:
		d.all(a.Record, e)
	case a.Record.Spec.DumpKind() == v1alpha1.KindHeapDump:
		short("Heap dump", a.Record.Name)
	case a.Record.Spec.DumpKind() == v1alpha1.KindFile:
		short("File", a.Record.Name)
	case a.Record.Spec.Process.Snapshot:
		short("Snapshot", a.Record.Name)
	default:
		short("Crash", a.Record.Name)
	}
}

// present returns the lines of Explanation.Present, or none for nil.
func present(e *explain.Explanation) []string {
	if e == nil {
		return nil
	}
	lines := []string{cli.Line(e.Subject) + ": " + e.Title}
	for _, text := range slices.Concat(e.Notes, changeLines(e), safe(e.Advice...), safe(e.WayBack())) {
		lines = append(lines, "  "+text)
	}
	return lines
}

// run writes the explanation of a run. The caller writes reserved lines.
func (d describer) run(r *inquiry.Run, e *explain.Explanation, namespace string, all bool, reserved int) {
	if all && r.Record != nil {
		d.why(e)
		d.raw(changeLines(e))
		d.print(memorySection(e.Memory))
		d.stacks(r.Record, explain.CrashedStack)
		d.print(logSection(e))
	} else {
		d.short(e, reserved+len(r.Missing)+lastLines+1)
	}
	if next := safe(e.WayBack(), e.Next.Sentence(d.app.Scope(namespace))); next != nil {
		d.section(strings.Join(next, "\n"))
	}
	for i, text := range r.Missing {
		if i == 0 {
			d.section(text)
		} else {
			d.lines("  - " + text)
		}
	}
}
