// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// Ruby prints a report before it aborts, for example after a fault in an extension; see
// rb_vm_bugreport in vm_dump.c. Its calls begin with the outermost one.
var (
	rubyBug     = newPattern("[BUG] ", `^(?:(?:`+directories+`)?\S+: )?\[BUG\] (Segmentation fault|Bus Error)?`)
	rubyBugCall = newPattern(":in ", `^`+rubyPlace+`$`)
)

type rubyBugTrace struct {
	err    string
	frames stack
	// reading is true within the list of calls.
	reading bool
}

func beginRubyBug(line string) parser {
	switch m := rubyBug.find(line); {
	case m == nil:
		return nil
	case m[1] != "":
		return &rubyBugTrace{err: RubyFault}
	}
	return &rubyBugTrace{err: RubyBug}
}

func (r *rubyBugTrace) read(line string) bool {
	if strings.HasPrefix(line, "-- ") {
		r.reading = strings.HasPrefix(line, "-- Ruby level backtrace") && len(r.frames) == 0
		return r.reading
	}
	if m := rubyBugCall.find(line); m != nil && r.reading {
		r.frames.add(frame(m[3], m[1], m[2]))
		return true
	}
	if r.reading && strings.Contains(line, ":in ") {
		r.frames.add(stacktrace.Frame{})
		return true
	}
	return strings.HasPrefix(line, "c:") && len(r.frames) == 0 // a frame of the virtual machine
}

func (r *rubyBugTrace) result() (Trace, bool) {
	return Trace{Language: stacktrace.Ruby, Error: r.err, Frames: r.frames.reversed()}, len(r.frames) > 0
}
