// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logline"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// Killed and Terminated are the exit codes after SIGKILL and SIGTERM.
const Killed, Terminated = 137, 143

// Signaled reports whether an exit code shows that another process has ended the program.
func Signaled(code int32) bool { return code == Killed || code == Terminated }

// IsStopCode reports whether an exit code is a usual one after SIGTERM or SIGKILL.
func IsStopCode(code int32) bool { return code == 0 || Signaled(code) }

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

// The weights rank the errors. Those of the level and of the class are added.
const (
	// weak is a warning. It says why only if the program has nothing better to say.
	weak = 1
	// handled is an exception after which the program went on.
	handled                    = 2
	errorWeight, fatalWeight   = 3, 4
	vagueWeight, preciseWeight = 6, 12
)

// message is a line that is neither empty nor a frame.
type message struct {
	*logline.Message
	class Class
	// weight is above 0 for an error of a burst.
	weight int
}

// OfExit returns the lines that say why a container ended without a core, the best one first, and
// their class. It returns nothing after SIGKILL and SIGTERM, which another process has sent.
func OfExit(log []byte, code int32, end time.Time) Words {
	if Signaled(code) {
		return Words{}
	}
	lines := linesBefore(log, Window, end)
	all := classify(lines)
	w := bestWords(all, traceIn(lines, end), end)
	w.Signal, _ = ownSignal(all, code, w.Class, end)
	return w
}

// classify returns the messages of lines with their classes.
func classify(lines []logline.Line) (all []*message) {
	for _, m := range logline.Messages(lines) {
		all = append(all, &message{Message: m, class: classOf(m)})
	}
	return all
}

// bestWords returns the lines and the class of an exit. The trace can be nil.
func bestWords(all []*message, trace *logtrace.Trace, end time.Time) Words {
	b := lastBurst(all, end)
	// The first of equals is the best, because later errors are its consequences.
	errors := slices.SortedStableFunc(slices.Values(b.errors), func(x, y *message) int { return y.weight - x.weight })
	remarks := lastRemarks(all, end)
	var class Class
	best := messageOf(trace, all)
	byJVM := trace != nil && strings.HasPrefix(trace.Error, logtrace.JavaSignal) // its report can contain any words
	if len(errors) > 0 && !byJVM {
		class = b.class(errors[0], end)
	}
	switch reported := reportedReason(all, end); {
	case best != nil:
		class = best.class
	case reported != nil && class == "":
		return choose(end, "", reported)
	case len(errors) > 0:
		best = errors[0]
		if class == "" {
			best = clearest(errors, remarks)
		}
	case len(remarks) > 0:
		return choose(end, "", remarks[len(remarks)-1], remarks)
	default:
		return Words{}
	}
	if best.class == timeout { // a mere symptom
		return choose(end, class, best, errorBefore(all, best))
	}
	errors = slices.DeleteFunc(errors, func(m *message) bool { return m.weight == weak && m.class == "" })
	if isHeading(best.Text) || best.NamesException() {
		return choose(end, class, best, details(all, best), errors)
	}
	return choose(end, class, best, errors, details(all, best))
}

// clearest returns the best line if no error is certain to be the cause. The heaviest error comes
// first, but it can be a line of a banner, or only announce the reason.
func clearest(errors, remarks []*message) *message {
	first := errors[0]
	for _, m := range errors[1:] {
		afterDemand := !first.Complains() && strings.Contains(m.Text, ": error: ") // as of initdb
		graver := m.Level == logline.Fatal || afterDemand
		afterBanner := first.Level == logline.NoLevel && graver
		announced := first.class == "" && first.Is(logline.NoStart) && m.weight == first.weight &&
			!m.Is(logline.Closing, logline.Conclusion)
		hasReason := !m.Is(logline.Step, logline.Hint) && !isHeading(m.Text)
		if (afterBanner || announced) && m.Index > first.Index && hasReason {
			return m
		}
	}
	if n := len(remarks); n > 0 && first.class == "" && !first.Complains() && remarks[n-1].Index > first.Index+1 {
		return remarks[n-1]
	}
	return first
}

// errorBefore returns the last error before a symptom that has another class, if there is one.
func errorBefore(all []*message, symptom *message) []*message {
	for i, m := range slices.Backward(all[:slices.Index(all, symptom)]) {
		if weight := m.weigh(); m.class != symptom.class && (weight > weak || weight == weak && m.class != "") {
			return all[i : i+1]
		}
	}
	return nil
}

// messageOf returns the line with the error of a trace. Both can be nil.
func messageOf(trace *logtrace.Trace, all []*message) (found *message) {
	if trace == nil || trace.Handled || logtrace.IsSignal(trace.Error) {
		return nil
	}
	name, _, _ := strings.Cut(trace.Error, ":")
	marks := []string{name + ":", name + " [", name + " (", "(" + name + ")", name + "\n"}
	if trace.Language == stacktrace.Go || trace.Language == stacktrace.Rust {
		marks = []string{"\npanic: ", "\nfatal error: ", " panicked at "}
	}
	for _, m := range all {
		text := "\n" + m.Text + "\n"
		named := slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(text, mark) })
		if named && !strings.HasPrefix(m.Text, "npm ") { // npm adds an Error of its own
			found = m
		}
	}
	return found
}

// details returns the further lines of a message.
func details(all []*message, first *message) (found []*message) {
	previous := first
	for _, m := range all[slices.Index(all, first)+1:] {
		afterFrames := m.Index > previous.Index+2
		if len(found) == maxLines-1 || afterFrames || m.Stdout != first.Stdout || !m.continues(first) ||
			m.Is(logline.Hint, logline.Usage) {
			break
		}
		found = append(found, m)
		previous = m
	}
	return found
}

// lastRemarks returns the lines without a level from the last moment on stderr, in their order.
func lastRemarks(all []*message, end time.Time) (found []*message) {
	for _, m := range all[max(len(all)-maxLines, 0):] {
		if m.isRequest() || end.Sub(m.Time) > burstPause {
			found = nil
		} else if !m.Stdout && m.Level == logline.NoLevel {
			found = append(found, m)
		}
	}
	return found
}

// choose returns the best line and the first other ones, without repeats and hints of other lines.
func choose(end time.Time, class Class, best *message, others ...[]*message) Words {
	w := Words{Class: class}
	var seen []string
	for _, m := range slices.Insert(slices.Concat(others...), 0, best) {
		text := m.First()
		key := digits.ReplaceAllString(text, "")
		otherHint := m != best && m.Index != best.Index+1 && m.Is(logline.Hint)
		if text == "" || otherHint || slices.ContainsFunc(seen, func(s string) bool { return strings.Contains(s, key) }) {
			continue
		}
		if seen == nil {
			w.Before = max(end.Sub(m.Time).Truncate(time.Second), 0)
		}
		seen = append(seen, key)
		if w.Lines = append(w.Lines, m.Short()); len(w.Lines) == maxLines {
			break
		}
	}
	return w
}

// weigh returns 0 for a line that is no error. A known cause outweighs any level.
func (m *message) weigh() (weight int) {
	complains := m.Complains() || m.Is(logline.Demand)
	switch {
	case m.class == "" && !complains, m.class == "" && m.Indented(), m.class == "" && m.Level == logline.Info:
		return 0
	case m.Level == logline.Info, m.Level == logline.Warning, m.Level != logline.Fatal && m.Is(logline.Tolerated):
		return weak
	case m.class.precise():
		weight = preciseWeight
	case m.class != "":
		weight = vagueWeight
	}
	if m.Level == logline.Fatal {
		return weight + fatalWeight
	}
	if complains {
		return weight + errorWeight
	}
	return weight
}

var clock = regexp.MustCompile(`:\d\d:\d\d`)

// continues reports whether the line can be a further one of another message.
func (m *message) continues(first *message) bool {
	return m.Level == logline.NoLevel && m.Time.Sub(first.Time) < sameWrite && !clock.MatchString(m.Header())
}

func (m *message) isRequest() bool {
	return m.Level < logline.Error && strings.Contains(m.Text, "/") && m.Is(logline.Request)
}

// burst contains errors that follow each other without a pause or ordinary work.
type burst struct {
	errors []*message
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
		endsHelp := !m.Indented() && (m.class != "" || strings.Contains(m.Text, "error: "))
		switch weight := m.weigh(); {
		case end.Sub(m.Time) > reportTime:
		case m.Is(logline.Usage):
			help = m
			b.addError(m, weak)
		case inHelp && !endsHelp:
			help = m
		case m.isRequest():
			b.work += maxWork + 1
			b.doubted = len(b.errors)
		case weight > 0:
			b.addError(m, weight)
			if m.Level == logline.Fatal && end.Sub(m.Time) <= classTime {
				b.fatal = true
			}
		case len(b.errors) > 0:
			b.addOther(m)
		}
	}
	onlyWeak := !slices.ContainsFunc(b.errors, func(s *message) bool { return s.weight > weak })
	if warned := onlyWeak && b.work > 0; warned || b.survived() {
		return burst{}
	}
	return b
}

func (b *burst) survived() bool { return b.work > maxWork && !b.fatal }

func (b *burst) addError(s *message, weight int) {
	s.weight = weight
	if len(b.errors) > 0 {
		last := b.errors[len(b.errors)-1]
		gap := s.Time.Sub(last.Time)
		ownReason := s.weight > weak && (s.class != "" || !s.Is(logline.Closing, logline.Conclusion))
		switch {
		case b.survived(), ownReason && gap > burstPause && !b.fatal:
			*b = burst{}
		case gap > burstPause, s.Level == logline.Fatal && gap > sameWrite:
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
	last := b.errors[len(b.errors)-1]
	isDetail := m.continues(last) // or buffered output, which arrives at the exit
	switch {
	case m.Indented(), m.Is(logline.Closing, logline.Conclusion, logline.Hint), strings.HasSuffix(m.Text, "?"):
	case isDetail && !strings.Contains(m.Text, " "), isDetail && last.class == wrongProcessor: // bash adds a line
	default:
		b.doubted = len(b.errors)
		if last.NamesException() {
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
		final := i >= b.doubted || s.Level == logline.Fatal
		switch {
		case !final, s.weight == weak, end.Sub(s.Time) > classTime:
		case s.rivals(best) && s.Index < best.Index:
			return ""
		case s.class == best.class:
			class = s.class
		case s.class.precise(), s.class == timeout, s.rivals(best): // a consequence, or the real cause
			class = ""
		}
	}
	return class
}

// rivals reports whether an error without a class can be the cause of an exit instead of the best
// one. An entrypoint script often prints a harmless error just before the program fails.
func (m *message) rivals(best *message) bool {
	graver := m.Level == logline.Fatal && best.Level == logline.Error
	later := m.Index > best.Index && m.Level >= max(logline.Error, best.Level)
	ownReason := m.class == "" && !m.Is(logline.Step, logline.Closing, logline.Conclusion, logline.Hint)
	outranks := graver || later
	return ownReason && outranks && !m.sharesSubject(best)
}

// sharesSubject reports whether two lines contain the same name, as a cause and its consequence do.
func (m *message) sharesSubject(other *message) bool {
	const shortest = 4
	return slices.ContainsFunc(m.Words(), func(word string) bool {
		isName := len(word) >= shortest && strings.IndexFunc(word, unicode.IsDigit) != 0
		return isName && slices.Contains(other.Words(), word) && logline.LevelOf(word) == logline.NoLevel &&
			!logline.Plain(word).Is(logline.Complaint, logline.Demand)
	})
}
