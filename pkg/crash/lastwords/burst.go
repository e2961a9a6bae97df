// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"slices"
	"strings"
	"time"
)

const (
	// burstPause is the longest time between two errors of one failure. Programs retry each second.
	burstPause = 1500 * time.Millisecond
	// sameWrite is the longest time between the lines of one message.
	sameWrite = 100 * time.Millisecond
	// classTime is the longest time from a line to the exit for which it determines the class.
	classTime = 5 * time.Second
	// maxWork is the number of ordinary lines that can follow the cause of an exit.
	maxWork = 2
)

// suspect is an error in a burst.
type suspect struct {
	*message
	weight int
}

// burst contains errors that follow each other without a pause or ordinary work.
type burst struct {
	errors []suspect
	// work counts the ordinary lines after the last error.
	work int
	// doubted is the number of errors after which the program went on. They determine no class.
	doubted int
	// fatal is true after a recent fatal error. A server still finishes its requests after one.
	fatal bool
}

// lastBurst returns the errors with which a program ended. It returns none if the program went on
// with its work after them.
func lastBurst(all []*message, end time.Time) (b burst) {
	var help *message // the last line of a usage text
	for _, m := range all {
		inHelp := help != nil && m.continues(help)
		endsHelp := !m.indented() && (m.class != "" || strings.Contains(m.shown, "error: "))
		switch weight := m.weight(); {
		case end.Sub(m.time) > reportTime:
		case usage.MatchString(m.shown):
			help = m
			b.addError(suspect{m, weak})
		case inHelp && !endsHelp:
			help = m
		case m.isRequest():
			b.work += maxWork + 1
			b.doubted = len(b.errors)
		case weight > 0:
			b.addError(suspect{m, weight})
			if m.level == fatalLevel && end.Sub(m.time) <= classTime {
				b.fatal = true
			}
		case len(b.errors) > 0:
			b.addOther(m)
		}
	}
	onlyWeak := !slices.ContainsFunc(b.errors, func(s suspect) bool { return s.weight > weak })
	if warned := onlyWeak && b.work > 0; warned || b.survived() {
		return burst{}
	}
	return b
}

func (b *burst) survived() bool { return b.work > maxWork && !b.fatal }

func (b *burst) addError(s suspect) {
	if len(b.errors) > 0 {
		last := b.errors[len(b.errors)-1]
		gap := s.time.Sub(last.time)
		ownReason := s.weight > weak && (s.class != "" || !ending.in(s.words))
		switch {
		case b.survived(), ownReason && gap > burstPause && !b.fatal:
			*b = burst{}
		case gap > burstPause, s.level == fatalLevel && gap > sameWrite:
			b.doubted = len(b.errors)
		}
	}
	b.errors = append(b.errors, s)
	if s.weight > weak {
		b.work = 0
	}
}

// addOther examines a line after an error.
func (b *burst) addOther(m *message) {
	last := &b.errors[len(b.errors)-1]
	isDetail := m.continues(last.message) // or buffered output, which arrives at the exit
	switch {
	case m.indented(), ending.in(m.words), hints.in(m.words), strings.HasSuffix(m.shown, "?"):
	case isDetail && !strings.Contains(m.shown, " "), isDetail && last.class == wrongProcessor: // bash adds a line
	default:
		b.doubted = len(b.errors)
		if last.namesException() {
			last.weight = min(last.weight, handled)
		}
		if !isDetail {
			b.work++
		}
	}
}

// class returns the class of the best error if it is certain enough to name the exit.
func (b *burst) class(best *message, end time.Time) (class Class) {
	for i, s := range b.errors {
		final := i >= b.doubted || s.level == fatalLevel
		switch {
		case !final, s.weight == weak, end.Sub(s.time) > classTime:
		case s.rivals(best) && s.index < best.index:
			return ""
		case s.class == best.class:
			class = s.class
		case s.class.precise(), s.class == timeout, s.rivals(best): // a consequence, or the real cause
			class = ""
		}
	}
	return class
}
