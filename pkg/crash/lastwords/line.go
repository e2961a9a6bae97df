// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"bytes"
	"regexp"
	"strings"
	"time"
	"unicode"
)

// stdout is the stream of ordinary output. An unknown stream counts as stderr.
const stdout = "stdout"

// line is a line of a log.
type line struct {
	index   int
	time    time.Time
	stream  string
	content []byte
}

// parse returns the lines that have a time.
func parse(log [][]byte) (lines []line) {
	for i, raw := range log {
		stamp, rest, _ := bytes.Cut(raw, []byte(" "))
		stream, content, _ := bytes.Cut(rest, []byte(" "))
		if at, err := time.Parse(time.RFC3339Nano, string(stamp)); err == nil {
			lines = append(lines, line{i, at, string(stream), content})
		}
	}
	return lines
}

// Invisible matches the control sequences with which programs color their logs, and carriage
// returns.
var Invisible = regexp.MustCompile(`\x1b\[[\d;]*[A-Za-z]|\r`)

// text returns the content without colors, and marks it if it is cut.
func (l line) text() string {
	text := bytes.TrimSpace(l.content[:min(len(l.content), maxLine)])
	if bytes.IndexByte(text, '\x1b') >= 0 {
		text = Invisible.ReplaceAll(text, nil)
	}
	if len(l.content) > maxLine {
		return string(text) + "..."
	}
	return string(text)
}

var (
	// routine matches the lines of a low level, those of an access log, and reports of success.
	routine   = regexp.MustCompile(`\b(INFO|NOTICE|DEBUG|Info:|Debug:)|(\[|level=|":\s?")(info|notice|debug)\b|^I\d{4,8} |\b(GET|POST|HEAD) /| OK$`)
	complaint = regexp.MustCompile(`(?i)\b(error|failed|failure|cannot|could not|unable to|invalid|abort(ing|ed)?|corrupt(ed)?)\b`)
	// digits matches what differs if a message repeats, such as its time.
	digits = regexp.MustCompile(`\d+`)
)

// empty reports whether the line has only spaces and decoration.
func (l line) empty() bool {
	return !strings.ContainsFunc(l.text(), func(c rune) bool { return unicode.In(c, unicode.Letter, unicode.Digit) })
}

// sentence reports whether the line looks like neither a frame nor a register.
func (l line) sentence() bool {
	return len(strings.Fields(l.text())) >= 3 && l.content[0] != ' ' && l.content[0] != '\t'
}
