// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// earlierSearch finds the trace of release 5eb836a2, so that a known bug does not look new after an
// upgrade. It hides from the parsers what that release did not understand.
type earlierSearch struct {
	search
	// initializer is true for a stream between javaInitializer and the first call.
	initializer [2]bool
}

// earlierLine is the number of bytes that the release read of a line.
const earlierLine = 64 << 10

var earlierColor = regexp.MustCompile(`\x1b\[[\d;]*m`)

// unread describes the lines that the release ignored: those that match lines, but not except.
// instead is a line with the same effect.
var unread = []struct {
	lines, except pattern
	instead       string
}{
	{lines: newPattern("goroutine ", `^goroutine .*\}:$`)},
	{lines: goCode},
	{lines: newPattern(javaReportBegin, `^#`)},
	{lines: newPattern(goNextThread, `^-+$`), instead: "-"},
	{lines: goOtherPlace, except: goPlace},
	{lines: newPattern(`  File "`, `  File ".*, in `), except: newPattern("", `, in [\w<>. ]+$`)},
	{lines: newPattern("    ", `    (?:\+-\+-|\| The above exception|\| During handling)`)},
	{lines: newPattern("    at ", `^ +at `), except: newPattern("", nodeCall.expression.String()+`|^ {13,}at \S+$`), instead: "  "},
	{lines: nodeProperty, instead: "  "},
	{lines: newPattern("/", `^/[^:]* [^:]*:\d+(?:$|:in |: \[BUG)`), instead: "-"},
	{lines: newPattern("\tat ", `^\tat `), except: newPattern("", `^\tat [^\s(]+\((?:[\w$-]+\.\w+(?::\d+)?|[\w :]+)\)`)},
	{lines: newPattern("\tfrom ", `^\tfrom [^:]* `)},
	{lines: newPattern(" panicked at ", ` panicked at [^']* `)},
	{lines: newPattern("Fatal error.", `^Fatal error\.`), except: dotNetBegin},
	{lines: newPattern(") + 0x", `^   at `)},
}

// add examines the content of a line. line is its visible text.
func (e *earlierSearch) add(stream int, content []byte, line string, skip skipped) {
	if len(line) != len(content) {
		line = visible(content[:min(len(content), earlierLine)], earlierColor)
	}
	for _, u := range unread {
		if u.lines.find(line) == nil {
			continue
		}
		if u.except.expression == nil || u.except.find(line) == nil {
			line = u.instead
		}
	}
	if m := goGoroutine.find(line); m != nil {
		line = "goroutine " + m[1] + " [running]:"
	}
	if e.initializer[stream] && strings.HasPrefix(line, "Caused by: ") {
		line = ""
	}
	if failed := strings.HasSuffix(line, javaInitializer); failed || strings.HasPrefix(line, "\tat ") {
		e.initializer[stream] = failed
	}
	e.search.add(stream, line, skip, false)
}

// compare sets Earlier and Missed of a trace.
func (e *earlierSearch) compare(t *Trace) {
	earlier := traceOf(e.fatal)
	if earlier == nil {
		t.Missed = true
		return
	}
	earlier.Frames = slices.DeleteFunc(earlier.Frames, func(f stacktrace.Frame) bool { return f.Function+f.File == "" })
	if earlier.Error != t.Error || !slices.Equal(earlier.Frames, t.Frames) {
		t.Earlier = earlier
	}
}
