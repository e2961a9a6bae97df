// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package now

import (
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/stacktrace/logline"
)

const (
	// burst is the time before an end in which the lines of a log belong to its error.
	burst = 2 * time.Second
	// waitLines is the number of last lines in which a program can say what it waits for.
	waitLines = 10
)

// entry is a line of a log.
type entry struct {
	time time.Time
	text string
}

// entries returns the lines of a log that are not empty.
func entries(log crashlog.Log) (all []entry) {
	for _, line := range log.All(true) {
		stamp, text, _ := strings.Cut(line, " ")
		if t, err := time.Parse(time.RFC3339Nano, stamp); err == nil && strings.TrimSpace(text) != "" {
			all = append(all, entry{t, text})
		}
	}
	return all
}

// addressOfEnd returns the address that a program has failed to reach, if that is why it ended. A
// warning about another peer can precede any crash.
func addressOfEnd(title string, log crashlog.Log) address {
	lines := entries(log)
	own := log.Words.Lines
	if log.ByKubelet { // a probe has failed while the program waited
		return lastAddress(lines[max(len(lines)-1, 0):], false)
	}
	if len(own) == 0 {
		return address{}
	}
	if !isNetworkError(own[0]) && !isNetworkError(title) {
		return address{}
	}
	// A script can survive a network error, and then fail for another reason.
	if class := lastwords.ClassOf(own[0]); class != "" && class != log.Words.Class || endsWithOtherError(lines) {
		return address{}
	}
	// JDBC and others name the address in another line of the same error.
	lines = filter(lines, func(e entry) bool { return lines[len(lines)-1].time.Sub(e.time) <= burst })
	for _, text := range slices.Backward(own) {
		lines = append(lines, entry{text: text})
	}
	return lastAddress(filter(lines, func(e entry) bool {
		level := logline.Read(logline.Line{Content: []byte(e.text)}).Level
		class := lastwords.ClassOf(e.text)
		sameError := class == "" || class == log.Words.Class || e.text == own[0]
		return level != logline.Info && level != logline.Warning && sameError
	}), false)
}

// endsWithOtherError reports whether an error of another kind follows the last network error.
func endsWithOtherError(lines []entry) bool {
	for _, e := range slices.Backward(lines) {
		if isNetworkError(e.text) {
			break
		}
		if class := lastwords.ClassOf(e.text); !slices.Contains(networkClasses, class) {
			return true
		}
	}
	return false
}

// addressOfWait returns the line that says best what a running container waits for, and the address
// in it. An old error that other lines have followed is over.
func addressOfWait(lines []entry, init bool, now time.Time) (line string, a address) {
	if len(lines) == 0 {
		return "", a
	}
	last := lines[len(lines)-1]
	for _, e := range slices.Backward(lines[max(len(lines)-waitLines, 0):]) {
		current := e == last || now.Sub(e.time) < startTime
		if current && isNetworkError(e.text) {
			if a = lastAddress([]entry{e}, init); !a.empty() {
				return e.text, a
			}
		}
	}
	if init {
		a = lastAddress([]entry{last}, true)
	}
	return last.text, a
}

// lastAddress returns the address in the last network error that has one. If waits is true, a line
// can also say what it waits for.
func lastAddress(lines []entry, waits bool) address {
	for _, e := range slices.Backward(lines) {
		namesAwaited := waits && awaited.MatchString(strings.ToLower(e.text))
		if isNetworkError(e.text) || namesAwaited {
			if a := parseAddress(e.text, waits); !a.empty() {
				a.logged = e.time
				return a
			}
		}
	}
	return address{}
}
