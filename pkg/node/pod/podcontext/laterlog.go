// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"bytes"
	"slices"
	"time"

	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/stacktrace/logline"
)

// Extend reads a log again, and returns an earlier result of tail with the line
// lastwords.AfterCrash and the first lines since. These have a fifth of the limits for themselves,
// so they displace nothing. The process crashed at crash, and ended at about end.
//
// Extend returns the same log if it already has that line, or if no later line can be read.
func (l Logs) Extend(id cgroup.ID, c identity.Container, saved []byte, crash, end time.Time) []byte {
	if _, later := lastwords.Split(saved); len(later) > 0 {
		return saved
	}
	before, later := splitSaved(saved, crash, end)
	lastSaved := crash
	if dated := logline.Parse(before); len(dated) > 0 {
		lastSaved = dated[len(dated)-1].Time
	}
	current, _ := l.readLines(id, c) // the pod can be gone, and tail has reported other errors
	known, added := splitAfter(current, lastSaved)
	if continues := len(known) > 0 || len(saved) == 0; continues {
		later = added
	}
	if len(later) == 0 {
		return saved
	}
	head := asText(before)
	if len(before) == 0 {
		head = l.join(known)
	}
	return slices.Concat(head, []byte(lastwords.AfterCrash+"\n"), l.firstAfter(later, crash, end))
}

// splitSaved splits the first reading at the end of the process, because a busy node can read it
// late. If the parent has reported the crash earlier, it splits there. The runtime can date lines
// late, so a fatal error right after the end is the process's own.
func splitSaved(saved []byte, crash, end time.Time) (before, later [][]byte) {
	all := bytes.FieldsFunc(saved, func(r rune) bool { return r == '\n' })
	before, later = splitAfter(all, end)
	at := len(before)
	if len(later) > 0 && logline.Read(logline.Parse(later[:1])[0]).Is(logline.Abort) {
		at = len(all)
	}
	if report, found := findReport(all, crash, end); found {
		at = min(at, report)
	}
	return all[:at], all[at:]
}

// findReport returns the index of the first line in which a parent reports a crash. A report from
// before the crash, or from over a second after the end, is about another child.
func findReport(lines [][]byte, crash, end time.Time) (index int, found bool) {
	for _, line := range logline.Parse(lines) {
		inTime := line.Time.After(crash) && line.Time.Sub(end) <= time.Second
		if inTime && logline.Plain(line.Head()).Is(logline.ChildCrashed) {
			return line.Index, true
		}
	}
	return 0, false
}

// firstAfter returns lines within a fifth of the limits, and marks what it omits. If they do not
// fit, it begins with the parent's report, or else with the last moment of the process: the
// container also logs while a large core is copied.
func (l Logs) firstAfter(lines [][]byte, crash, end time.Time) (text []byte) {
	const precision = 100 * time.Millisecond // of end
	maxLines := max(l.Lines/5, 1)
	first, found := findReport(lines, crash, end)
	if !found {
		earlier, _ := splitAfter(lines, end.Add(-precision))
		first = len(earlier)
	}
	if len(lines) > maxLines && 0 < first && first < len(lines) {
		text = []byte(omitted)
		lines = lines[first:]
	}
	for i, line := range lines {
		if i == maxLines || len(text)+len(line) >= l.Bytes/5 {
			return append(text, omitted...)
		}
		text = append(append(text, line...), '\n')
	}
	return text
}

// splitAfter splits lines before the first one that is later than a time.
func splitAfter(lines [][]byte, t time.Time) (before, later [][]byte) {
	for _, line := range logline.Parse(lines) {
		if line.Time.After(t) {
			return lines[:line.Index], lines[line.Index:]
		}
	}
	return lines, nil
}
