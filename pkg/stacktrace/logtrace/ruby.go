// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// The format is that of Exception#full_message: an error with its calls, then its cause. Before
// Ruby 3.4, a name begins with a backtick.
const rubyPlace = "(<internal:[^>]+>(?:[^\\s:]*)|(?:" + directories + ")?[^\\s:]+):(\\d+):in [`']([^']+)'"

var (
	rubyBegin = newPattern("': ", `^`+rubyPlace+`: .* \(([A-Z][\w:]*)\)$`)
	rubyCall  = newPattern("\tfrom ", `^\tfrom `+rubyPlace+`$`)
)

type rubyTrace struct {
	err    string
	frames stack
	fatal  bool
}

func beginRuby(line string) parser {
	m := rubyBegin.find(line)
	if m == nil {
		return nil
	}
	r := &rubyTrace{err: m[4]}
	r.add(m)
	return r
}

func (r *rubyTrace) read(line string) bool {
	if m := rubyBegin.find(line); m != nil && r.fatal { // its cause
		r.err = m[4]
		r.frames = nil
		r.add(m)
		return true
	}
	isCall := strings.HasPrefix(line, "\tfrom ")
	if m := rubyCall.find(line); m != nil {
		r.add(m)
	} else if isCall {
		r.frames.add(stacktrace.Frame{})
	}
	return isCall
}

// add adds a call. The errors of other threads do not end the program, and lack the main script.
func (r *rubyTrace) add(m []string) {
	r.frames.add(frame(m[3], m[1], m[2]))
	r.fatal = r.fatal || m[3] == "<main>"
}

func (r *rubyTrace) result() (Trace, bool) {
	return Trace{Language: stacktrace.Ruby, Error: r.err, Frames: r.frames}, r.fatal
}
