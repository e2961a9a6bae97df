// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"regexp"
	"slices"

	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/stacktrace/logline"
	"example.io/coredump/pkg/util/words"
)

// lastWords returns the lines of the log that can say why the program ended, and what is missing.
// They are a banner only if they contain an error.
func lastWords(log crashlog.Log) node {
	var quotes, note node
	lines, remark := log.Causes()
	if len(lines) > 0 {
		kind := "quote"
		knownError := log.ByKubelet || log.FullHeap.Text != "" || log.Words.Class != "" || log.Words.Signal != ""
		if knownError || slices.ContainsFunc(lines, isError) {
			kind = "reason"
		}
		quotes = class("div", kind, each(lines, func(line crashlog.Line) node {
			quote := el("code", nil, verbatim(crashlog.Printable(line.Text)))
			return el("p", nil, class("span", "dim", text(line.Label+": ")), quote)
		}))
	}
	if remark != "" {
		note = class("p", "dim", text(remark))
	}
	return all(quotes, note)
}

// isError reports whether a line has the level of an error or, without a level, the words of one.
func isError(line crashlog.Line) bool {
	m := logline.Read(logline.Line{Content: []byte(line.Text)})
	if m.Level != logline.NoLevel {
		return m.Level >= logline.Error
	}
	return m.Complains() || m.Is(logline.Abort, logline.Demand)
}

// fraction matches the time of a line up to its seconds, and the digits after them.
var fraction = regexp.MustCompile(`^(\d{4}-\d\d-\d\dT[\d:]{8})\.\d+`)

// endOfLog returns the last lines that the command info prints, and below them all known lines,
// closed.
func endOfLog(log crashlog.Log) node {
	lines := log.All(true)
	if len(lines) == 0 {
		return nil
	}
	for i, line := range lines {
		lines[i] = fraction.ReplaceAllString(line, "$1")
	}
	short := log.Short()
	var end node
	if len(short.End) > 0 {
		end = plain(short.End...)
	}
	// No log is known to be whole: nodes keep only its end, and the kubelet rotates it.
	return part(short.Title, end, fold("Last "+words.Count(len(lines), "line"), []node{plain(lines...)}))
}
