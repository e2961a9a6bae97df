// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// The format is that of Exception.ToString: the types from the outermost to the innermost error,
// then the calls from the innermost one on.
var (
	dotNetBegin = newPattern("", `^(?:Unhandled [Ee]xception[.:]|Fatal error\.) `+className)
	dotNetInner = newPattern(" ---> ", `^ ---> `+className)
	dotNetCall  = newPattern("   at ", `^   at ([^\s([]+)(?:[^(]*[^\s(])?\(.*?\)(?:\+\S+)?(?: in (.+):line (\d+))?$`)
)

type dotNetTrace struct {
	err    string
	frames stack
	done   bool
}

func beginDotNet(line string) parser {
	switch {
	case line == "Stack overflow.":
		return &dotNetTrace{err: "stack overflow"}
	case strings.HasPrefix(line, "Process terminated."):
		return &dotNetTrace{err: "Environment.FailFast"}
	case strings.HasPrefix(line, "Unhandled ") || strings.HasPrefix(line, "Fatal error. "):
		if m := dotNetBegin.find(line); m != nil {
			return &dotNetTrace{err: m[1]}
		}
	}
	return nil
}

func (d *dotNetTrace) read(line string) bool {
	further := strings.HasPrefix(line, " ---> (Inner Exception #") // errors of an AggregateException
	d.done = d.done || further || len(d.frames) > 0 && logged.find(line) != nil
	if d.done {
		return false
	}
	if m := dotNetCall.find(line); m != nil {
		d.frames.add(frame(m[1], m[2], m[3]))
		return true
	}
	m := dotNetInner.find(line)
	if m == nil || len(d.frames) > 0 {
		return false
	}
	d.err = m[1]
	return true
}

func (d *dotNetTrace) result() (Trace, bool) {
	return Trace{Language: stacktrace.DotNet, Error: d.err, Frames: d.frames}, len(d.frames) > 0
}
