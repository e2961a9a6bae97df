// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logline

import (
	"slices"
	"strings"
)

const (
	// lineBreak replaces a newline in a structured message, so that the text stays one line.
	lineBreak = ` \n `
	// omitted stands for the first frame and all lines after it.
	omitted = "..."
)

// FirstLine returns a result of Short without the further lines of its message.
func FirstLine(short string) string {
	first, _, _ := strings.Cut(short, lineBreak)
	return first
}

// isTraceback reports whether a value is a stack trace of Python, which names its error last.
func isTraceback(value string) bool { return strings.HasPrefix(value, "Traceback ") }

// splitValue returns the line that stands for a message or an error, and its other lines.
func splitValue(value string) (main string, others []string) {
	lines := strings.Split(value, "\n")
	if !isTraceback(value) {
		return lines[0], lines[1:]
	}
	last := len(lines) - 1
	for _, line := range lines[:last] {
		if isTraceback(line) {
			others = nil
		} else if others != nil || !Plain(line).Indented() { // the frames have ended
			others = append(others, line)
		}
	}
	return lines[last], others
}

// mainLines joins the lines that stand for the values, without repeats.
func mainLines(values []string) string {
	var lines []string
	for _, value := range values {
		if line, _ := splitValue(value); !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, ": ")
}

// otherLines returns the lines that mainLines lacks, up to the first frame of each value. It omits
// empty lines and repeats, and marks a cut.
func otherLines(values []string) (lines []string) {
	seen := map[string]bool{"": true}
	cut := false
	for _, value := range values {
		_, others := splitValue(value)
		for _, line := range others {
			line = WithoutColors(Shorten(strings.TrimRight(line, "\r"), MaxMessage))
			if Plain(line).Is(Frame) {
				cut = true
				break
			}
			if line = strings.TrimSpace(line); !seen[line] {
				seen[line] = true
				lines = append(lines, line)
			}
		}
	}
	if cut {
		return append(lines, omitted)
	}
	return lines
}

// withOtherLines returns a text and the otherLines of its values, within MaxLine. If both are long,
// the text gets two thirds.
func withOtherLines(text string, values []string) string {
	others := strings.Join(otherLines(values), lineBreak)
	if others == "" {
		return text
	}
	const size = MaxLine - len(lineBreak)
	others = Shorten(others, max(size-len(text)-len(omitted), size/3))
	return Shorten(text, size-len(others)) + lineBreak + others
}
