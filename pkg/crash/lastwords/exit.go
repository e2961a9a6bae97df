// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// Killed and Terminated are the exit codes after SIGKILL and SIGTERM.
const Killed, Terminated = 137, 143

// Signaled reports whether an exit code shows that another process has ended the program.
func Signaled(code int32) bool { return code == Killed || code == Terminated }

// OfExit returns the lines that say why a container ended without a core, the best one first, and
// their class. It returns nothing after SIGKILL and SIGTERM, which another process has sent.
func OfExit(log []byte, code int32, end time.Time) Words {
	if Signaled(code) {
		return Words{}
	}
	lines := linesBefore(log, Window, end)
	all := messages(lines)
	b := lastBurst(all, end)
	var ranked, last []*message
	// The first of equals is the best, because later errors are its consequences.
	heavier := func(x, y suspect) int { return y.weight - x.weight }
	for _, s := range slices.SortedStableFunc(slices.Values(b.errors), heavier) {
		addsCause := ranked != nil && ranked[0].class == "" && s.class != ""
		if ranked == nil || s.weight > weak || addsCause {
			ranked = append(ranked, s.message)
		}
		isLatest := last == nil || s.index > last[0].index
		if s.weight > weak && isLatest {
			last = []*message{s.message}
		}
	}
	if m := messageOf(traceIn(lines, end), all); m != nil {
		last = slices.DeleteFunc(last, func(l *message) bool { return l.index < m.index || l.indented() })
		// A program can log the reason, and then panic with a general message.
		reasons := slices.DeleteFunc(ranked, func(r *message) bool { return m.class != "" || r.class == "" })
		return choose(end, m.class, []*message{m}, details(all, m), reasons, last)
	}
	if ranked == nil {
		return choose(end, "", lastRemarks(all, end))
	}
	best := ranked[0]
	var context []*message
	if i := slices.Index(all, best); i > 0 && best.indented() {
		context = all[i-1 : i]
	} else if strings.TrimRight(best.shown, ":*") != best.shown { // a heading
		context = details(all, best)
	}
	second := ranked[1:min(len(ranked), 2)]
	return choose(end, b.class(best, end), ranked[:1], context, second, last, ranked, details(all, best))
}

// messageOf returns the line with the error of a trace. Both can be nil.
func messageOf(trace *logtrace.Trace, all []*message) (found *message) {
	if trace == nil || trace.Handled {
		return nil
	}
	name, _, _ := strings.Cut(trace.Error, ":")
	marks := []string{name + ":", name + " [", name + " (", "(" + name + ")", name + "\n"}
	if trace.Language == stacktrace.Go || trace.Language == stacktrace.Rust {
		marks = []string{"\npanic: ", "\nfatal error: ", " panicked at "}
	}
	for _, m := range all {
		text := "\n" + m.shown + "\n"
		named := slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(text, mark) })
		if named && !strings.HasPrefix(m.shown, "npm ") { // npm adds an Error of its own
			found = m
		}
	}
	return found
}

// details returns the further lines of a message.
func details(all []*message, first *message) (found []*message) {
	previous := first
	for _, m := range all[slices.Index(all, first)+1:] {
		afterFrames := m.index > previous.index+2
		if len(found) == maxLines-1 || afterFrames || m.stream != first.stream || !m.continues(first) ||
			hints.in(m.words) || usage.MatchString(m.shown) {
			break
		}
		found = append(found, m)
		previous = m
	}
	return found
}

// lastRemarks returns the lines without a level from the last moment on stderr.
func lastRemarks(all []*message, end time.Time) (found []*message) {
	for _, m := range slices.Backward(all[max(len(all)-maxLines, 0):]) {
		if m.isRequest() || end.Sub(m.time) > burstPause {
			break
		}
		if m.stream != stdout && m.level == noLevel {
			found = append(found, m)
		}
	}
	return found
}

// choose returns the first lines that do not repeat an earlier one.
func choose(end time.Time, class Class, candidates ...[]*message) Words {
	w := Words{Class: class}
	var seen []string
	for _, m := range slices.Concat(candidates...) {
		text := shorten(strings.TrimSpace(m.shown), maxLine)
		key := digits.ReplaceAllString(text, "")
		if text == "" || slices.ContainsFunc(seen, func(s string) bool { return strings.Contains(s, key) }) {
			continue
		}
		if seen == nil {
			w.Before = max(end.Sub(m.time).Truncate(time.Second), 0)
		}
		seen = append(seen, key)
		if w.Lines = append(w.Lines, text); len(w.Lines) == maxLines {
			break
		}
	}
	return w
}
