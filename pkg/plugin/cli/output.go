// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/safetext"
)

// Print writes the output of write, and returns an error if that fails, for example because the
// disk is full.
func (a *App) Print(write func(io.Writer)) error {
	var b bytes.Buffer
	write(&b)
	_, err := a.Out.Write(b.Bytes())
	return err
}

// Line returns text from a dump or a server on one line, safe for a terminal. It shows the letters
// that a node has escaped in a record. A text with more than 1,000 bytes loses its middle.
func Line(s string) string {
	const maxBytes = 1000
	escaped := safetext.Line(strings.ReplaceAll(s, "\n", " "), 4*len(s))
	return safetext.Shorten(safetext.Restore(escaped), maxBytes)
}

// Lines is like Line, and keeps the line breaks.
func Lines(s string) string { return safetext.Lines(s, len(s)) }

// Enclose returns the value with the texts around it, or "" if the value is empty.
func Enclose(before, value, after string) string {
	if value == "" {
		return ""
	}
	return before + value + after
}

// Marshal writes an object as JSON or YAML, in characters that are safe for a terminal.
func Marshal(w io.Writer, obj any, format string) error {
	data, err := json.MarshalIndent(obj, "", "    ")
	text := strings.ReplaceAll(string(data), "→", `\u2192`) // see Change
	data = append([]byte(Lines(text)), '\n')
	if err == nil && format == "yaml" {
		data, err = yaml.JSONToYAML(data)
	}
	if err == nil {
		_, err = w.Write(data)
	}
	return err
}

// ParseSince parses the value of --since. The result is zero if the flag is not set.
func ParseSince(s string, now time.Time) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	t, err := duration.Since(s, now)
	if err != nil {
		return time.Time{}, Usagef("--since %w", err)
	}
	return t, nil
}

// Change is like Line for the summary of a change, and keeps its arrows.
func Change(summary string) string { return keepArrows(summary, Line) }

func keepArrows(text string, escape func(string) string) string {
	parts := strings.Split(text, "→")
	for i := range parts {
		parts[i] = escape(parts[i])
	}
	return strings.Join(parts, "→")
}
