// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/stacktrace/logline"
)

const (
	// justBefore is the longest time from a logged trace to the exit, or to the line in which the
	// program will exit. After that line, it has shutdownTime, as the workers of gunicorn do.
	justBefore, shutdownTime = 2 * time.Second, 35 * time.Second
	// maxAfterGivingUp is the number of ordinary lines that other threads can still write.
	maxAfterGivingUp = 3
	// maxMessage limits the lines between an error and its calls.
	maxMessage = 10
)

// supervisors are the errors that only say that another process has failed.
var supervisors = []string{"gunicorn.errors.HaltServer", "subprocess.CalledProcessError"}

// loggedSearch finds a trace that the program has logged itself, and after which it did no more
// work. An age is the time from a line to the exit.
type loggedSearch struct {
	open [2][len(loggedFormats)]*loggedTrace
	// previous is the last line of each stream that is not empty.
	previous    [2]string
	previousAge [2]time.Duration
	last        *loggedTrace
}

type loggedTrace struct {
	loggedParser
	// gap counts the lines since its last one.
	gap int
	// age is that of its last line, or of the last trace that is its consequence.
	age time.Duration
	// survived and final are true if the log says that the program continues, or will exit.
	survived, final bool
	// work counts the ordinary lines after it.
	work int
}

func (s *loggedSearch) add(stream int, line string, age time.Duration) {
	if age > shutdownTime || strings.Trim(line, " \t}") == "" {
		return
	}
	inTrace := false
	for i := range loggedFormats {
		if t := s.read(stream, i, line, age); t != nil {
			inTrace = s.advance(t, age) || inTrace
		}
	}
	if s.last != nil && !inTrace {
		s.last.follow(s.previous[stream], line, age)
	}
	s.previous[stream] = line
	s.previousAge[stream] = age
}

// read returns the trace of a format that a line continues or begins, or nil.
func (s *loggedSearch) read(stream, format int, line string, age time.Duration) *loggedTrace {
	f := &loggedFormats[format]
	t := s.open[stream][format]
	p, heading := f.begin(stream, line)
	if t != nil {
		_, frames := t.soFar()
		ended := t.gap > 0 && (frames.known() || p != nil || t.gap > maxMessage)
		canContinue := f.linked || !ended
		if canContinue && t.gap <= maxGap && t.read(line) {
			t.gap = 0
			return t
		}
		if !indented(line) {
			t.gap++
		}
	}
	if p == nil {
		return nil
	}
	if heading == "" && s.previousAge[stream]-age < justBefore {
		heading = s.previous[stream]
	}
	m := logline.Plain(heading)
	t = &loggedTrace{loggedParser: p, survived: m.Is(logline.Survived), final: m.Is(logline.Final)}
	s.open[stream][format] = t
	return t
}

// advance notes a line of a trace, and reports whether it is certain to be one.
func (s *loggedSearch) advance(t *loggedTrace, age time.Duration) bool {
	err, frames := t.soFar()
	if err == "" || !frames.known() {
		return err == "" // Python names the error last
	}
	if t.survived || slices.Contains(supervisors, err) {
		return true
	}
	if gaveUp := s.last.isCause() && s.last.final; !gaveUp { // otherwise, this one is a consequence
		s.last = t
	}
	s.last.age = age
	s.last.work = 0
	return true
}

// follow examines a line after the trace.
func (t *loggedTrace) follow(previous, line string, age time.Duration) {
	switch m := logline.Plain(line); {
	case indented(line):
		if !strings.ContainsAny(previous, " \t") { // a field in a message of pydantic
			t.work = max(t.work-1, 0)
		}
	case strings.Contains(line, ` HTTP/1.1"`):
		t.work += maxGap
	case m.Is(logline.GivesUp):
		if t.age-age < justBefore && t.work < maxGap { // the lines before it belong to the message
			t.final = true
			t.work = 0
		}
	case m.Is(logline.Aftermath), m.Is(logline.Closing) && !m.Is(logline.OwnReason):
	case t.age-age >= justBefore && t.isOwnError(m):
		t.work += maxGap
	default:
		t.work++
	}
}

// isOwnError reports whether a line some time after the trace is another failure. A heading such as
// "failed to start" can be about an optional part, without which the program has continued.
func (t *loggedTrace) isOwnError(m *logline.Message) bool {
	afterWork := t.work > 0 && m.Mentions("error")
	return afterWork || m.Mentions("fatal")
}

// isCause reports whether the trace, which can be nil, explains an exit after the lines so far.
func (t *loggedTrace) isCause() bool {
	if t != nil && t.final {
		return t.work <= maxAfterGivingUp
	}
	return t != nil && t.work == 0 && t.age < justBefore
}

// indented ignores one space, with which loggers align their levels.
func indented(line string) bool { return strings.HasPrefix(line, "  ") || line[0] == '\t' }
