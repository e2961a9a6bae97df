// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"slices"
	"time"

	"example.io/coredump/pkg/stacktrace/logline"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// Error is a line that reports an error at any time of a run. It need not explain the end.
type Error struct {
	Time time.Time
	// Text has no time and no stream, and can contain any characters.
	Text string
	// Fatal is true for the line with the last uncaught error.
	Fatal bool
}

// Errors returns the errors in the last Window bytes of the log of a run, in their order. Of a
// message with several lines, it returns the best one. Warnings and requests are not errors.
func Errors(log []byte, end time.Time) (found []Error) {
	lines := logline.Last(log, Window)
	all := classify(lines)
	var fatal *message
	if trace := traceIn(lines, end); trace != nil && !trace.Logged {
		fatal = messageOf(trace, all)
	}
	var first, best *message
	for _, m := range all {
		if m.weight = m.weigh(); m != fatal && (m.weight <= weak || m.isRequest()) {
			continue
		}
		switch {
		case first == nil || !m.continues(first):
			first = m
			found = append(found, Error{})
		case m != fatal && (best == fatal || m.weight <= best.weight):
			continue
		}
		best = m
		found[len(found)-1] = Error{m.Time, m.Short(), m == fatal}
	}
	return found
}

// TraceTime returns the time of the line with the error of a trace, which can be nil. It returns
// zero if the last Window bytes of the log lack that line.
func TraceTime(log []byte, trace *logtrace.Trace, end time.Time) time.Time {
	if trace == nil {
		return time.Time{}
	}
	if m := messageOf(trace, classify(linesBefore(log, Window, end))); m != nil {
		return m.Time
	}
	return time.Time{}
}

// LastBefore returns the last n lines before a time that are neither empty nor frames.
func LastBefore(log []byte, n int, t time.Time) (texts []string) {
	lines := logline.Last(log, Window)
	for i, l := range slices.Backward(lines) {
		if len(texts) < n && l.Time.Before(t) && !isFrame(logline.Read(l), lines[:i]) {
			texts = slices.Insert(texts, 0, shown(l))
		}
	}
	return texts
}
