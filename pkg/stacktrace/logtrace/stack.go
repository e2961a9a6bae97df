// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// maxFrames limits a stack.
const maxFrames = 200

// directories matches the directories of an absolute path. They can contain spaces, but not at
// their ends, because that is a sentence with two paths.
const directories = `(?:/[^\s/:?=]+(?: [^\s/:?=]+)*)+/`

// stack is a list of calls.
type stack []stacktrace.Frame

// add appends frames. A stack that is too deep keeps both ends.
func (s *stack) add(frames ...stacktrace.Frame) {
	const middle = maxFrames / 2
	for _, f := range frames {
		if len(*s) == maxFrames {
			(*s)[middle-1].Omitted += 1 + (*s)[middle].Omitted
			*s = slices.Delete(*s, middle, middle+1)
		}
		*s = append(*s, f)
	}
}

// known reports whether a frame has a function. Otherwise, the frames can be lines of a message.
func (s stack) known() bool {
	return slices.ContainsFunc(s, func(f stacktrace.Frame) bool { return f.Function != "" })
}

// reversed returns the calls in the opposite order.
func (s stack) reversed() (r stack) {
	for i, f := range slices.Backward(s) {
		f.Omitted = 0
		if i > 0 {
			f.Omitted = s[i-1].Omitted
		}
		r = append(r, f)
	}
	return r
}

// frame returns the frame for the parts of a line.
func frame(function, file, line string) stacktrace.Frame {
	number, _ := strconv.Atoi(line) // 0 means unknown
	return stacktrace.Frame{Function: function, File: stacktrace.SourceName(file), Line: number}
}

// pattern is a regular expression with a text that all its matches contain. Most lines lack that
// text, which is much faster to find.
type pattern struct {
	text       string
	expression *regexp.Regexp
}

func newPattern(text, expression string) pattern {
	return pattern{text, regexp.MustCompile(expression)}
}

// find returns the submatches of a line, or nil.
func (p pattern) find(line string) []string {
	if !strings.Contains(line, p.text) {
		return nil
	}
	return p.expression.FindStringSubmatch(line)
}
