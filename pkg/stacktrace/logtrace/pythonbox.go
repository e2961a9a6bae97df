// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// The package rich, which Typer uses, prints the calls of a traceback in a box; see
// rich/traceback.py. Typer omits the main module, so the text does not show whether the error was
// caught. A box therefore counts as a logged trace, and only on stderr.
const (
	boxBegin = "╭─"
	// maxCallLines limits the lines of one call.
	maxCallLines = 5
)

// boxCall matches the lines of a call, without the spaces at which they are wrapped.
var boxCall = newPattern("in", `^(.+):(\d+) ?in ?(`+pythonName+`)$`)

type boxTrace struct {
	pythonTrace
	// call contains the lines of a call so far. Long paths need several.
	call []string
}

func beginBox(stream int, line string) (loggedParser, string) {
	if stream == 0 || !isBoxTitle(line) {
		return nil, ""
	}
	return &boxTrace{next: replaces, errors: &pythonError, fatal: true}, ""
}

func isBoxTitle(line string) bool {
	return strings.HasPrefix(line, boxBegin) && strings.Contains(line, "─ Traceback (most recent call last) ─")
}

func (b *boxTrace) read(line string) bool {
	text, inBox := strings.CutPrefix(line, "│ ")
	switch {
	case isBoxTitle(line):
		return b.pythonTrace.read(pythonBegin)
	case strings.HasSuffix(line, pythonBegin):
		return false
	case b.errors != nil && inBox:
		b.readCall(strings.TrimRight(text, " │"))
	case b.errors != nil && strings.HasPrefix(line, "╰─"):
		b.readCall("")
	default:
		return b.pythonTrace.read(line)
	}
	return true
}

// readCall reads a line within the box. Source code is indented or marked, and variables have a box
// of their own.
func (b *boxTrace) readCall(text string) {
	if text == "" || strings.IndexAny(text, " ❱╭│╰") == 0 || len(b.call) == maxCallLines {
		if b.call != nil {
			b.current.add(stacktrace.Frame{})
		}
		b.call = nil
		return
	}
	b.call = append(b.call, text)
	if m := boxCall.find(strings.Join(b.call, "")); m != nil {
		b.current.add(frame(m[3], m[1], m[2]))
		b.call = nil
	}
}
