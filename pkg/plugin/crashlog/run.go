// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashlog

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/crash/crashrun"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/stacktrace/logline"
	"example.io/coredump/pkg/util/duration"
)

// lastBeforeKill is the length of Log.Last after a kill.
const lastBeforeKill = 2

// InRun returns the log of an exit with the run that has written it.
//
// A program that is killed often logs its shutdown last. An excerpt therefore has the last error
// before the kill, and then the last line before the kill, which often says what the program was
// waiting for. Either can be the cause. It also has an uncaught error that does not explain the
// exit code.
func (l Log) InRun(podUID string, run crashrun.End) Log {
	l.PodUID = podUID
	l.Run = run
	if run.Kill == "" && !lastwords.IsStopCode(run.Code) {
		return l
	}
	for _, e := range l.Errors() {
		if e.Fatal && !slices.Contains(l.Words.Lines, e.Text) {
			l.uncaught = l.quote(e)
		}
		if run.Kill.ByProbe() && !run.Stop.Precedes(e.Time) {
			l.lastError = l.quote(e)
		}
	}
	if l.uncaught == l.lastError {
		l.uncaught = Line{}
	}
	if run.Kill != "" {
		until := cmp.Or(run.Stop.Time, run.Finished.Add(time.Hour)) // the times of lines can be late
		lines := slices.DeleteFunc(lastwords.LastBefore(l.Text, lastBeforeKill+1, until), l.IsKubelet)
		l.Last = lines[max(len(lines)-lastBeforeKill, 0):]
	}
	return l
}

// gap is the line that Continue adds. It has no time, so no program can write it.
const gap = "(lines can be missing here)\n"

// Continue returns the text of the log of a core, followed by later, which is the end of the same
// run. Both are only the last lines before their moments, so they can overlap or leave a gap.
// The result lacks the line lastwords.AfterCrash, so that End shows the end of the run.
func (l Log) Continue(later []byte) []byte {
	l.Text = slices.Concat(lastwords.Split(l.Text))
	own := logline.Last(l.Text, len(l.Text))
	rest := logline.Last(later, len(later))
	if l.Similar || len(own) == 0 || len(rest) == 0 {
		return later
	}
	i := slices.IndexFunc(own, func(line logline.Line) bool { return !line.Time.Before(rest[0].Time) })
	if i < 0 {
		return slices.Concat(bytes.TrimSuffix(l.Text, []byte("\n")), []byte("\n"+gap), later)
	}
	lines := slices.Collect(bytes.Lines(l.Text))
	return slices.Concat(append(lines[:own[i].Index], later)...)
}

// Quotes returns the errors that InRun has found for an excerpt.
func (l Log) Quotes() []Line { return present(l.uncaught, l.lastError) }

// isQuoted reports whether Quotes has a line of the log. It shortens a structured one.
func (l Log) isQuoted(line Line) bool {
	m := logline.Read(logline.Line{Content: []byte(line.Text)})
	return slices.ContainsFunc(l.Quotes(), func(q Line) bool { return q.Text == line.Text || m.IsQuotedAs(q.Text) })
}

// present returns the lines that are not zero.
func present(lines ...Line) []Line {
	return slices.DeleteFunc(lines, func(l Line) bool { return l == Line{} })
}

// IsFrom reports whether Text is the whole end of a run in a pod.
func (l Log) IsFrom(podUID string, run crashrun.End) bool {
	return !run.Finished.IsZero() && l.PodUID == podUID && l.Run.Finished.Equal(run.Finished)
}

// Errors returns the errors that the program has logged, in their order.
func (l Log) Errors() []lastwords.Error {
	return slices.DeleteFunc(lastwords.Errors(l.Text, l.Run.Finished), func(e lastwords.Error) bool { return l.IsKubelet(e.Text) })
}

// IsKubelet reports whether a line is the message of the kubelet, which nodes store in place of an
// empty log.
func (l Log) IsKubelet(line string) bool { return l.ByKubelet && slices.Contains(l.Words.Lines, line) }

// quote returns an error with its age at the kill, or else at the end of the run.
func (l Log) quote(e lastwords.Error) Line {
	moment := "kill"
	age := l.Run.Stop.Time.Sub(e.Time.Truncate(time.Second))
	if l.Run.Stop.Time.IsZero() || age < 0 {
		moment = "exit"
		age = l.Run.Finished.Sub(e.Time.Truncate(time.Second))
	}
	if age < time.Second {
		return Line{"log", e.Text}
	}
	return Line{"log, " + duration.Words(age) + " before the " + moment, e.Text}
}
