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
