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
// Both policies, in dump.go and exit.go, decide by the levels and roles of package logline.
//
// The package reads no file and no clock. Tenants write the logs, so it examines only their ends.
package lastwords

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace/logline"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// Window is the number of bytes at the end of a log that OfExit, End and Tail read.
const Window = 256 << 10

const (
	// reportTime is the time that a program can need from its message to its end. For example, Go
	// waits for the stacks of all threads, and Redis tests its memory.
	reportTime = 15 * time.Second
	// pause separates two messages. It is also the precision of the time of a crash.
	pause = time.Second
	// maxLines limits the lines of Words.
	maxLines = 3
)

// Words are the last words of a program.
type Words struct {
	// Lines contains at most three lines without time and stream. They can contain any characters.
	// The best line of an exit comes first. Those of a dump are in their order.
	Lines []string
	// Before is the time from them to the crash, in whole seconds.
	Before time.Duration
	// Class is the kind of the error. It is empty for a dump, and if it is uncertain.
	Class Class
	// Signal is the name of a fatal signal that the program has reported before its exit.
	// Like Class, it comes from a fixed list.
	Signal string `json:",omitempty"`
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

// Of returns the last words in the log of a process. Only crashes have them.
func Of(p *v1alpha1.Process, log []byte) Words {
	if !p.HasGroup() {
		return Words{}
	}
	if p.Exit != nil {
		return OfExit(log, p.Exit.Code, p.Time.Time)
	}
	if lines, ok := relayedWords(log, p.PID); ok && isRelayed(p.Executable) {
		return Words{Lines: lines}
	}
	return Find(log, p.Time.Time)
}

// Label returns a name for the lines. It contains their age if they may belong to another event.
func (w Words) Label() string {
	if w.Before > pause {
		return "log, " + w.Before.String() + " earlier"
	}
	return "log"
}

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
	lines := slices.DeleteFunc(logline.Last(log, Window), logline.Line.Empty)
	for _, l := range lines[max(len(lines)-maxLines, 0):] {
		texts = append(texts, shown(l))
	}
	return texts
}

// shown returns a line as it was written, but without colors, and without the middle of a long one.
func shown(l logline.Line) string {
	return logline.Plain(logline.WithoutColors(string(l.Content))).First()
}

// Trace returns the stack trace with which a program ended at a time, or nil. It reads the last
// logtrace.Tail bytes.
func Trace(log []byte, end time.Time) *logtrace.Trace {
	return traceIn(linesBefore(log, logtrace.Tail, end), end)
}

func traceIn(lines []logline.Line, end time.Time) *logtrace.Trace {
	var finder logtrace.Finder
	for _, l := range lines {
		stream := 1
		if l.Stdout {
			stream = 0
		}
		finder.Add(stream, l.Content, end.Sub(l.Time))
	}
	return finder.Trace()
}

// linesBefore returns the last lines of a log, without those that are too old to explain an end.
func linesBefore(log []byte, size int, end time.Time) []logline.Line {
	tooOld := func(l logline.Line) bool { return end.Sub(l.Time) > logtrace.Window }
	return slices.DeleteFunc(logline.Last(log, size), tooOld)
}

// digits matches what differs if a message repeats, such as its time.
var digits = regexp.MustCompile(`\d+`)
