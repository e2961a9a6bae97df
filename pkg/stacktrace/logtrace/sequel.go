// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"strings"
	"time"

	"example.io/coredump/pkg/stacktrace/logline"
)

const (
	// These are the numbers of ordinary lines, some time after a trace, that show further work. A
	// logger writes a heading with the trace. Without one, the lines can be from atexit or a
	// thread.
	minWork, minWorkWithoutHeading = 2, 10
	// headingTime is the longest time from a heading to its trace.
	headingTime = 50 * time.Millisecond
)

// sequel examines the lines after a fatal trace. Python prints an error that the main module has
// caught and logged exactly like an uncaught one. An age is the time from a line to the exit.
type sequel struct {
	trace parser
	// age is the age of the last line of the trace.
	age time.Duration
	// previous is the last line of each stream.
	previous    [2]string
	previousAge [2]time.Duration
	// heading is the line that was written with the newest Python traceback, or "". ownHeading is
	// the heading of trace.
	heading, ownHeading string
	// lines counts the lines after the trace, and work the ordinary ones that are not just after
	// it.
	lines, work int
}

// add examines a line that the search has just read.
func (s *sequel) add(found *search, stream int, line string, age time.Duration) {
	if strings.TrimSpace(line) == "" {
		return
	}
	if strings.HasSuffix(line, pythonBegin) {
		s.heading = ""
		if s.previousAge[stream]-age < headingTime {
			s.heading = s.previous[stream]
		}
	}
	s.previous[stream] = line
	s.previousAge[stream] = age
	switch {
	case found.grew:
		s.trace = found.fatal
		s.age = age
		s.ownHeading = s.heading
		s.lines = 0
		s.work = 0
	case s.trace == nil || s.work >= minWorkWithoutHeading || indented(line):
	case s.age-age < justBefore, logline.Plain(line).Is(logline.Consequence, logline.Closing, logline.Aftermath):
		s.lines++
	default:
		s.lines++
		s.work++
	}
}

// continued reports whether the program has continued after a trace.
func (s *sequel) continued(trace parser) bool {
	heading := logline.Plain(s.ownHeading)
	announced := heading.Is(logline.Continues) && !heading.Mentions("warn")
	switch {
	case s.trace != trace:
		return false
	case announced:
		return s.lines > 0
	case s.ownHeading != "":
		return s.work >= minWork
	}
	return s.work >= minWorkWithoutHeading
}
