// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package javascript

import (
	"net/url"

	"example.io/coredump/pkg/stacktrace"
)

// Offsets of the fields of a Script; see src/objects/script.tq.
const (
	scriptSource     = 8
	scriptName       = 16
	scriptLineOffset = 24
)

// file returns the path of a script, or its name if it is not a file, for example node:fs.
func (v *engine) file(script uint64) string {
	name := stacktrace.SourceName(v.text(v.field(script, scriptName)))
	if u, err := url.Parse(name); err == nil && u.Scheme == "file" {
		return u.Path
	}
	return name
}

// section is a part of a source code, up to the character with the index end.
type section struct {
	source uint64
	end    int
}

// line returns the line of a character in a script, or 0 if it is unknown. It counts the line feeds
// before the character, because V8 creates tables of lines only when it needs them.
func (v *engine) line(script uint64, index int) int {
	const size = 32 << 10 // characters in a section
	if script == 0 || index < 0 {
		return 0
	}
	source := v.field(script, scriptSource)
	line := 1 + max(integer(v.field(script, scriptLineOffset)), 0)
	for start := 0; start < index; start += size {
		s := section{source, min(start+size, index)}
		n, known := v.lineFeeds[s]
		if !known {
			text := v.characters(source, start, s.end)
			if len(text) < s.end-start {
				return 0
			}
			for _, c := range text {
				if c == '\n' {
					n++
				}
			}
			v.lineFeeds[s] = n
		}
		line += n
	}
	return line
}
