// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"bytes"
	"slices"

	"example.io/coredump/pkg/stacktrace/logline"
)

// AfterCrash is the line in the log of a dump that precedes what the container has logged after the
// end of the process. It has no time, so no program can write it. It is part of the stored format.
const AfterCrash = "(logged after the crash)"

// Split returns the parts of a log before and after the line AfterCrash. Without that line, later
// is empty.
func Split(log []byte) (before, later []byte) {
	at := 0
	for line := range bytes.Lines(log) {
		if string(line) == AfterCrash+"\n" {
			return log[:at:at], log[at+len(line):]
		}
		at += len(line)
	}
	return log, nil
}

// firstLater returns at most n of the lines after a crash, from the parent's report on.
func firstLater(later []byte, n int) (texts []string) {
	lines := logline.Last(later, Window)
	if len(lines) > n {
		lines = lines[max(slices.IndexFunc(lines, reportsCrash), 0):]
	}
	for i, l := range lines {
		switch m := logline.Read(l); {
		case isFrame(m, lines[:i]):
		case len(texts) == n:
			return append(texts[:n-1], "...")
		default:
			texts = append(texts, m.Full())
		}
	}
	return texts
}
