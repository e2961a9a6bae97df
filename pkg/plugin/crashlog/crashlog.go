// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package crashlog contains the end of the log of a crash, as commands and pages show it. The
// container controls all its text, which can contain secrets and control characters.
package crashlog

import (
	"strconv"
	"strings"
	"time"
	"unicode"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/lastwords"
)

// Log is what a user may read of the log of a crash. The zero value shows nothing.
type Log struct {
	// Text is the end of the log. Each line begins with its time and its stream.
	Text []byte
	// Words are the lines that say why the program ended.
	Words lastwords.Words
	// ByKubelet is true if Words are those of the kubelet, about a probe or a failed start.
	ByKubelet bool
	// End contains the last lines of a container without Words. They need not be the cause.
	End []string
	// Note contains sentences that say why Text is missing, or that it is from another run.
	Note string
}

// OfExit returns the log of a container that ended without a core.
func OfExit(e *v1alpha1.ContainerExit, text []byte, words lastwords.Words) Log {
	if len(words.Lines) == 0 {
		return Log{Text: text, End: lastwords.End(text)}
	}
	return Log{Text: text, Words: words, ByKubelet: e.Ending != ""}
}

// Excerpt returns up to three lines, and the label of each. They are not escaped.
func (l Log) Excerpt() (label string, lines []string) {
	switch {
	case len(l.End) > 0:
		return "end of the log", l.End
	case l.ByKubelet:
		return "kubelet", l.Words.Lines
	}
	return l.Words.Label(), l.Words.Lines
}

// Lines returns the lines of Excerpt with their labels, safe for a terminal.
func (l Log) Lines() (labeled []string) {
	label, lines := l.Excerpt()
	for _, line := range lines {
		labeled = append(labeled, label+": "+printable(line))
	}
	return labeled
}

// All returns the lines of Text as kubectl logs prints them, but safe for a terminal.
func (l Log) All(timestamps bool) (lines []string) {
	for line := range strings.Lines(string(l.Text)) {
		line = strings.TrimSuffix(line, "\n")
		stamp, rest, _ := strings.Cut(line, " ")
		if _, err := time.Parse(time.RFC3339Nano, stamp); err == nil { // lines that the node adds have no time
			_, line, _ = strings.Cut(rest, " ")
			if timestamps {
				line = stamp + " " + line
			}
		}
		lines = append(lines, printable(line))
	}
	return lines
}

// printable removes colors, and escapes all other invisible characters except spaces and tabs.
// Unlike package safetext, it keeps the letters of all languages.
func printable(line string) string {
	var b strings.Builder
	for _, r := range lastwords.Invisible.ReplaceAllString(line, "") {
		if r == '\t' || unicode.IsGraphic(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}
