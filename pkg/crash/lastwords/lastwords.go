// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package lastwords chooses the lines of a log in which a program says why it ends, and the class
// of that error. Logs have the format of contextarchive.LogFile. The lines can contain secrets, so
// they are only for users who may read the log. Any process of the container can have written them.
//
// A signal can interrupt a program at any time, so Find accepts only the last fatal error before a
// dump, or a sentence from its moment. A program chooses its exit, so OfExit accepts any error
// after which it did no more work. docs/reference/error-classes.md has the rules.
//
// The package reads no file and no clock. Tenants write the logs, so it examines only their ends.
package lastwords

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	// reportTime is the time that a program can need from its message to its end. For example, Go
	// waits for the stacks of all threads, and Redis tests its memory.
	reportTime = 15 * time.Second
	// pause separates two messages. It is also the precision of the time of a crash.
	pause = time.Second
	// maxLines limits the lines of Words, and maxLine their length in bytes.
	maxLines, maxLine = 3, 400
)

// Words are the last words of a program.
type Words struct {
	// Lines contains at most three lines without time and stream. They can contain any characters.
	Lines []string
	// Before is the time from them to the crash, in whole seconds.
	Before time.Duration
	// Class is the kind of the error. It is empty for a dump, and if it is uncertain.
	Class Class
}

// FromEarlierRun follows the output of a probe in Lines, if the kubelet has omitted later output.
const FromEarlierRun = "(This output is from an earlier run. The kubelet has omitted later Events.)"

// incidental matches what differs between two reports of one error. A word with a single number,
// such as log4js, is usually a name, and loses only that number.
var incidental = regexp.MustCompile(strings.Join([]string{
	"\x00" + regexp.QuoteMeta(FromEarlierRun),
	`/tmp/\S+`, // temporary files
	`[[:alnum:]]*\d[[:alpha:]]+\d[[:alnum:]]*`, // random IDs
	`\b[[:xdigit:]]{4,}\b`,
	`\b\d[[:alnum:]]*`, // numbers with their units
	`[-+.,:\s\d]`,      // other digits, and what separates the parts of numbers and IDs
}, "|"))

// Gist returns the lines without numbers and IDs. Two runs with the same error have the same gist.
// It can contain secrets, like the lines.
func (w Words) Gist() string { return incidental.ReplaceAllString(strings.Join(w.Lines, "\x00"), "") }

// Find returns the last words before a crash. They contain no line twice, and none of an earlier
// crash that the log shows.
func Find(log []byte, crash time.Time) (w Words) {
	lines := slices.DeleteFunc(sincePrevious(log, crash), func(l line) bool { return l.time.After(crash.Add(2*pause)) || l.empty() })
	found := lastError(lines, crash)
	if len(found) == 0 {
		found = lastSentence(lines, crash)
	}
	seen := map[string]bool{}
	found = slices.DeleteFunc(found, func(i int) bool {
		message := digits.ReplaceAllString(lines[i].text(), "")
		repeated := seen[message]
		seen[message] = true
		return repeated
	})
	if len(found) > maxLines {
		found = slices.Delete(found, maxLines-1, len(found)-1)
	}
	for _, i := range found {
		w.Lines = append(w.Lines, lines[i].text())
		w.Before = max(crash.Sub(lines[i].time).Truncate(time.Second), 0)
	}
	return w
}

// lastSentence returns the index of the last line on stderr, or of a later error on stdout,
// provided that it is a sentence from the moment of the crash.
func lastSentence(lines []line, crash time.Time) []int {
	if i := slices.IndexFunc(lines, line.reportsCrash); i >= 0 {
		lines = lines[:i] // the supervisor continues
	}
	for i, l := range slices.Backward(lines) {
		switch {
		case crash.Sub(l.time) >= 2*pause:
			return nil
		case routine.MatchString(l.text()), l.stream == stdout && !complaint.MatchString(l.text()):
		case l.sentence():
			return []int{i}
		default:
			return nil
		}
	}
	return nil
}

// Start returns the index of the line that begins the report at the end of a log: the last fatal
// error, or else the first line after the last pause. It returns len(log) if there is neither.
func Start(log [][]byte) int {
	lines := parse(log)
	if len(lines) == 0 {
		return len(log)
	}
	if found := lastError(lines, lines[len(lines)-1].time); len(found) > 0 {
		return lines[found[0]].index
	}
	for i := len(lines) - 1; i > 0; i-- {
		if lines[i].time.Sub(lines[i-1].time) >= pause {
			return lines[i].index
		}
	}
	return len(log)
}

// lastError returns the indexes of the lines of the last fatal error within reportTime before end.
func lastError(lines []line, end time.Time) (found []int) {
	since := end.Add(-reportTime)
	for i, l := range slices.Backward(lines) {
		if l.time.Before(since) {
			break
		}
		if !l.fatal() {
			continue
		}
		if len(found) == 0 {
			since = l.time.Add(-pause)
		}
		if strings.HasSuffix(l.text(), ":") && i+1 < len(lines) && !lines[i+1].fatal() { // the message follows, as in Rust
			found = append(found, i+1)
		}
		found = append(found, i)
	}
	slices.Reverse(found)
	return found
}
