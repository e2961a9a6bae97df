// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"bytes"
	"slices"
	"time"

	"example.io/coredump/pkg/stacktrace/logtrace"
)

// Window is the number of bytes at the end of a log that OfExit and End read.
const Window = 256 << 10

// FromAPI converts the output of pods/log with timestamps to the format of this package. That
// output does not name the streams, so each line gets the stream "output".
func FromAPI(log []byte) (converted []byte) {
	for raw := range bytes.Lines(log) {
		converted = append(converted, bytes.Replace(raw, []byte(" "), []byte(" output "), 1)...)
	}
	return converted
}

// End returns the last three lines that are not empty. They need not say why the program ended.
func End(log []byte) (texts []string) {
	lines := slices.DeleteFunc(lastLines(log, Window), line.empty)
	for _, l := range lines[max(len(lines)-maxLines, 0):] {
		texts = append(texts, l.text())
	}
	return texts
}

// Trace returns the stack trace with which a program ended at a time, or nil. It reads the last
// logtrace.Tail bytes.
func Trace(log []byte, end time.Time) *logtrace.Trace {
	return traceIn(linesBefore(log, logtrace.Tail, end), end)
}

func traceIn(lines []line, end time.Time) *logtrace.Trace {
	var finder logtrace.Finder
	for _, l := range lines {
		stream := 1
		if l.stream == stdout {
			stream = 0
		}
		finder.Add(stream, l.content, end.Sub(l.time))
	}
	return finder.Trace()
}

// lastLines returns the complete lines in the last bytes of a log.
func lastLines(log []byte, size int) []line {
	if len(log) > size {
		_, log, _ = bytes.Cut(log[len(log)-size-1:], []byte("\n"))
	}
	return parse(bytes.Split(log, []byte("\n")))
}

// linesBefore is like lastLines, without the lines that are too old to explain an end.
func linesBefore(log []byte, size int, end time.Time) []line {
	return slices.DeleteFunc(lastLines(log, size), func(l line) bool { return end.Sub(l.time) > logtrace.Window })
}
