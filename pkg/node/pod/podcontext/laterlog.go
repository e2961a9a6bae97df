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

// Extend reads a log again, and returns an earlier result of Tail with the line
// lastwords.AfterCrash and the first lines since. These have a fifth of the limits for themselves,
// so they displace nothing. end is the time at which the crashed process ended.
//
// Extend returns the same log if it already has that line, or if no later line can be read.
func (l Logs) Extend(id cgroup.ID, c identity.Container, saved []byte, end time.Time) []byte {
	if _, later := lastwords.Split(saved); len(later) > 0 {
		return saved
	}
	before, later := splitSaved(saved, end)
	lastSaved := end
	if dated := logline.Parse(before); len(dated) > 0 {
		lastSaved = dated[len(dated)-1].Time
	}
	current, _ := l.readLines(id, c) // the pod can be gone, and Tail has reported other errors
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
	return slices.Concat(head, []byte(lastwords.AfterCrash+"\n"), l.firstAfter(later, end))
}

// splitSaved splits the first reading at the end of the process, because a busy node can read it
// late. The runtime can be late too, so a fatal error right after that time is the process's own.
func splitSaved(saved []byte, end time.Time) (before, later [][]byte) {
	all := bytes.FieldsFunc(saved, func(r rune) bool { return r == '\n' })
	if before, later = splitAfter(all, end); len(later) > 0 {
		if m := logline.Read(logline.Parse(later[:1])[0]); m.Is(logline.Abort) && !m.Is(logline.ChildCrashed) {
			return all, nil
		}
	}
	return before, later
}

// firstAfter returns lines within a fifth of the limits, and marks what it omits. If they do not
// fit, it begins with the parent's report, or else with the last moment of the process: the
// container also logs while a large core is copied.
func (l Logs) firstAfter(lines [][]byte, end time.Time) (text []byte) {
	const precision = 100 * time.Millisecond // of end
	maxLines := max(l.Lines/5, 1)
	if _, recent := splitAfter(lines, end.Add(-precision)); len(lines) > maxLines && len(recent) > 0 {
		soon, _ := splitAfter(recent, end.Add(time.Second)) // a later report is about another child
		if dated := logline.Parse(soon); len(dated) > 0 {
			recent = recent[dated[lastwords.LinesBeforeReport(dated)].Index:]
		}
		if len(recent) < len(lines) {
			text = []byte(omitted)
		}
		lines = recent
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
