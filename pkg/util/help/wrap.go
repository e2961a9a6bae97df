// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package help

import (
	"regexp"
	"strings"
)

// row matches the first column of a table: one word, and two spaces or more.
var row = regexp.MustCompile(`^ *\S+ {2,}`)

// wrap wraps the paragraphs of a text at width columns. Consecutive lines with the same indentation
// form a paragraph. A line with two spaces after its first word is a row of a table: it stays
// separate, and continues in the second column. Words are not broken.
func wrap(text string, width int) string {
	lines := strings.Split(text, "\n")
	var b strings.Builder
	for i := 0; i < len(lines); {
		line := lines[i]
		indent := indentation(lines[i])
		first := lines[i][:indent]
		i++
		if cell := row.FindString(line); cell != "" {
			first = cell
			line = line[len(cell):]
			indent = len(cell)
		} else {
			for i < len(lines) && line != "" && lines[i] != "" && indentation(lines[i]) == indent && !row.MatchString(lines[i]) {
				line += " " + lines[i]
				i++
			}
		}
		fill(&b, strings.Fields(line), first, indent, width)
	}
	return strings.TrimRight(b.String(), "\n")
}

func indentation(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// fill writes a paragraph: its first line begins with first, the others with as many spaces as
// indent.
func fill(b *strings.Builder, words []string, first string, indent, width int) {
	line := first
	for i, word := range words {
		switch {
		case i == 0:
			line += word
		case len(line)+1+len(word) <= width:
			line += " " + word
		default:
			b.WriteString(line + "\n")
			line = strings.Repeat(" ", indent) + word
		}
	}
	b.WriteString(line + "\n")
}
