// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package logline reads the lines of the log of a container. It knows how programs write logs, and
// leaves the conclusions to its callers: lastwords chooses the lines that say why a program ended,
// and logtrace decides whether a logged stack trace is the cause.
//
// A Line has a time, a stream and raw content. Read turns it into a Message, which has a text
// without the format of its logger, a Level, and the roles from the table in roles.go.
//
// Levels and roles determine the groups of exits. After a release, a change needs a new rule for
// groups; see pkg/crash/frames/table.go.
//
// Tenants write the logs, so the work for a line is linear in its length. The texts are limited,
// but can contain secrets and any characters.
package logline

import (
	"bytes"
	"regexp"
	"strings"
	"time"
	"unicode"
)

// MaxLine limits the bytes of a line for users, without the mark of a cut.
const MaxLine = 400

// Line is a line of a log in the format of contextarchive.LogFile.
type Line struct {
	// Index is its position among the lines that were passed to Parse.
	Index int
	Time  time.Time
	// Stdout is true for ordinary output. An unknown stream counts as stderr.
	Stdout  bool
	Content []byte
}

// Parse returns the lines that have a time. They refer to the bytes of the log.
func Parse(log [][]byte) (lines []Line) {
	for i, raw := range log {
		stamp, rest, _ := bytes.Cut(raw, []byte(" "))
		stream, content, _ := bytes.Cut(rest, []byte(" "))
		if at, err := time.Parse(time.RFC3339Nano, string(stamp)); err == nil {
			lines = append(lines, Line{i, at, string(stream) == "stdout", content})
		}
	}
	return lines
}

// Last returns the complete lines in the last size bytes of a log.
func Last(log []byte, size int) []Line {
	if len(log) > size {
		_, log, _ = bytes.Cut(log[len(log)-size-1:], []byte("\n"))
	}
	return Parse(bytes.Split(log, []byte("\n")))
}

// ControlSequence matches the control sequences, the commands such as links, and the other escape
// sequences of a terminal; see ECMA-48, section 5.
var ControlSequence = regexp.MustCompile(`\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\a\x1b]*\a?|[ -/]*[0-~])`)

// WithoutColors returns a text without the matches of ControlSequence.
func WithoutColors(text string) string {
	if strings.Contains(text, "\x1b") {
		return ControlSequence.ReplaceAllString(text, "")
	}
	return text
}

// Head returns the first MaxLine bytes of the content without colors, and marks a cut. It is much
// faster than Read.
func (l Line) Head() string {
	text := WithoutColors(string(bytes.TrimSpace(l.Content[:min(len(l.Content), MaxLine)])))
	if len(l.Content) > MaxLine {
		return text + "..."
	}
	return text
}

// Empty reports whether the line has only spaces and decoration.
func (l Line) Empty() bool {
	return !strings.ContainsFunc(l.Head(), func(c rune) bool { return unicode.In(c, unicode.Letter, unicode.Digit) })
}

// Shorten is like safetext.Shorten, but its three dots count beyond the size. Use it only for texts
// that determine groups, for which the place of the cut cannot change.
func Shorten(text string, size int) string {
	if len(text) <= size {
		return text
	}
	return strings.ToValidUTF8(text[:size/2]+"..."+text[len(text)-size/2:], "")
}
