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
	dotNetBegin   = newPattern("", `^(?:Unhandled [Ee]xception[.:]|Fatal error\.) `+className)
	dotNetInner   = newPattern(" ---> ", `^ ---> `+className)
	dotNetCall    = newPattern("   at ", `^   at ([^\s([]+)(?:[^(]*[^\s(])?\(.*?\)(?:\+\S+| \+ 0x[\da-f]+)?(?: in (.+):line (\d+))?$`)
	dotNetAnyCall = newPattern("   at ", `^   at [^\s(:]+[.(!]`) // a class or a module, unlike a word of a message
)

// dotNetFatal is the error after "Fatal error." without a type. Since .NET 10, the type is on the
// next line.
const dotNetFatal = "fatal error of .NET"

// dotNetAwait begins the line that separates the calls before and after an await.
const dotNetAwait = "--- End of stack trace from previous location"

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
	if line == "Fatal error." || strings.HasPrefix(line, "Fatal error. Internal CLR error") {
		return &dotNetTrace{err: dotNetFatal}
	}
	return nil
}

func (d *dotNetTrace) read(line string) bool {
	further := strings.HasPrefix(line, " ---> (Inner Exception #") // errors of an AggregateException
	d.done = d.done || further || len(d.frames) > 0 && logged.find(line) != nil
	if d.done {
		return false
	}
	if len(d.frames) > 0 && strings.HasPrefix(line, dotNetAwait) {
		return true
	}
	if m := dotNetCall.find(line); m != nil {
		d.frames.add(frame(m[1], m[2], m[3]))
		return true
	}
	if dotNetAnyCall.find(line) != nil {
		d.frames.add(stacktrace.Frame{})
		return true
	}
	m := dotNetInner.find(line)
	if m == nil && d.err == dotNetFatal && strings.HasPrefix(line, "System.") {
		m = logged.find(line)
	}
	if m == nil || d.frames.known() {
		return false
	}
	d.frames = nil
	d.err = m[1]
	return true
}

func (d *dotNetTrace) result() (Trace, bool) {
	return Trace{Language: stacktrace.DotNet, Error: d.err, Frames: d.frames}, len(d.frames) > 0
}
