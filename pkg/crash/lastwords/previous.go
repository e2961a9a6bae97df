// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"bytes"
	"regexp"
	"slices"
	"time"
)

// previousCrash is the line that Separate adds. A program cannot write it, because it has no time.
const previousCrash = "(an earlier crash ended here)\n"

// maxDumpLog is the number of bytes at the end of a log that Find reads.
const maxDumpLog = 8 << 20

// relayTime is the time that a supervisor can need to report a crash.
const relayTime = pause / 4

// childCrashed matches the lines in which a shell or a supervisor reports the crash of its child.
var childCrashed = regexp.MustCompile(`(?i)core dumped|died signal=|(exited on|terminated by|killed by|exit) signal|was sent SIG`)

// Separate returns the log of a crash with a line that marks the end of the previous crash in the
// container. It returns the same log if the last words do not depend on that.
func Separate(log []byte, previous, crash time.Time) []byte {
	if !previous.Before(crash) || crash.Sub(previous) > reportTime+pause {
		return log
	}
	raw := bytes.SplitAfter(log, []byte("\n"))
	at := 0
	for _, l := range parse(raw) {
		if l.time.Before(previous) {
			at = l.index + 1
		}
	}
	marked := bytes.Join(slices.Insert(raw, at, []byte(previousCrash)), nil)
	crash = crash.Truncate(time.Second) // as in the record
	if slices.Equal(Find(marked, crash).Lines, Find(log, crash).Lines) {
		return log
	}
	return marked
}

// sincePrevious returns the lines after the previous crash. A supervisor can print the message of
// its child after the end of that, as Varnish does.
func sincePrevious(log []byte, crash time.Time) []line {
	if _, rest, marked := bytes.Cut(log, []byte("\n"+previousCrash)); marked {
		log = rest
	}
	lines := lastLines(log, maxDumpLog)
	for _, end := range slices.Backward(lines) {
		if end.time.Before(crash) && end.reportsCrash() {
			return slices.DeleteFunc(lines, func(l line) bool { return l.time.Before(crash) && l.time.Sub(end.time) < relayTime })
		}
	}
	return lines
}

func (l line) reportsCrash() bool { return childCrashed.MatchString(l.text()) }
