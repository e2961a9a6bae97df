// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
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

func (e entry) message() *logline.Message { return logline.Read(logline.Line{Content: []byte(e.text)}) }

// harmless reports whether the line has a level below an error.
func (e entry) harmless() bool {
	level := e.message().Level
	return level == logline.Info || level == logline.Warning
}

// isError reports whether the level or the words of the line show an error.
func (e entry) isError() bool {
	complains := e.message().Complains() || lastwords.ClassOf(e.text) != ""
	return complains && !e.harmless()
}

// entries returns the lines of a log that are not empty.
func entries(log crashlog.Log) (all []entry) {
	for _, line := range logline.Last(log.Text, lastwords.Window) {
		if text := crashlog.Printable(string(line.Content)); strings.TrimSpace(text) != "" {
			all = append(all, entry{line.Time, text})
		}
	}
	return all
}

// endedByNetwork reports whether the class or the error of a crash says that a peer cannot be
// reached. A timeout alone does not. c can be nil.
func endedByNetwork(c *v1alpha1.PodCrash) bool {
	if c == nil || !cause.IsExit(c.Status.Summary) {
		return false
	}
	if e := c.Spec.Process.Exit; e != nil && e.ErrorClass != "" && e.ErrorClass != "Timeout" {
		return slices.Contains(networkClasses, lastwords.Class(e.ErrorClass))
	}
	return isNetworkError(c.Status.Summary.Code)
}

// addressOfEnd returns the address that a program has failed to reach, if that is why it ended. A
// warning about another peer can precede any crash. c is its record, or nil.
func addressOfEnd(c *v1alpha1.PodCrash, log crashlog.Log) address {
	lines := entries(log)
	if log.ByKubelet { // a probe has failed while the program waited
		lines = filter(lines, func(e entry) bool { return !log.IsKubelet(e.text) }) // it names the pod itself
		last := lines[max(len(lines)-1, 0):]
		a := lastAddress(last, false)
		a.mentions = mentionsIn(filter(last, entry.isError))
		return a
	}
	own := log.Words.Lines
	if len(own) == 0 {
		return address{}
	}
	// A script can survive a network error, and then fail for another reason.
	if class := log.Words.ClassOfLine(0); class != "" && class != log.Words.Class {
		return address{}
	}
	var a address
	namesNetwork := isNetworkError(own[0]) || endedByNetwork(c)
	if namesNetwork && !endsWithOtherError(lines) {
		a = lastAddress(linesOfError(lines, log.Words), false)
	}
	for _, e := range slices.Backward(lines) {
		if !canBeOutage(e.text) {
			break
		}
		if e.message().IsQuotedAs(own[0]) && !e.harmless() {
			a.mentions = mentionsIn([]entry{e})
			break
		}
	}
	return a
}

// linesOfError returns the lines that belong to the last words, the best one last. JDBC and others
// name the address in another line of the same error.
func linesOfError(lines []entry, words lastwords.Words) []entry {
	recent := filter(lines, func(e entry) bool { return lines[len(lines)-1].time.Sub(e.time) <= burst })
	for _, text := range slices.Backward(words.Lines) {
		recent = append(recent, entry{text: text})
	}
	return filter(recent, func(e entry) bool {
		class := lastwords.ClassOf(e.text)
		sameError := class == "" || class == words.Class || e.text == words.Lines[0]
		return sameError && !e.harmless()
	})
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
	current := filter(lines[max(len(lines)-waitLines, 0):], func(e entry) bool {
		return e == last || now.Sub(e.time) < startTime
	})
	telling := filter(current, entry.isError)
	if init { // a loop often adds a line of its own to the output of its check
		telling = append(telling, current[max(len(current)-2, 0):]...)
	}
	mentions := mentionsIn(telling)
	for _, e := range slices.Backward(current) {
		if found := lastAddress([]entry{e}, init); isNetworkError(e.text) && !found.empty() {
			found.mentions = mentions
			return e.text, found
		}
	}
	if init {
		a = lastAddress([]entry{last}, true)
	}
	a.mentions = mentions
	if a.empty() && mentions != nil {
		return mentions[0].line, a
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
