// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"cmp"
	"regexp"
	"strconv"
	"time"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

const (
	// failedAbort is the exit code of abort(3) if no signal ends the process, as for PID 1. A shell
	// has the same code for a missing command.
	failedAbort = 127
	// signalBase is added to the number of a signal in an exit code.
	signalBase = 128
	// afterReport is the exit code of Go and MySQL after their report.
	afterReport = 2
	// afterSignal precedes the signal in a title. It is a part of the format of records.
	afterSignal = " after "
)

var (
	// signalInReport matches the name, the number or the words of the signal in a reportSignal.
	signalInReport = regexp.MustCompile(`^(?:#  )?(SIG[A-Z]+)|signal:? (\d+)|\[BUG\] (\w+)`)
	rubySignals    = map[string]string{"Segmentation": "SIGSEGV", "Bus": "SIGBUS", "Illegal": "SIGILL"}
	// caughtExit matches a result of Words.Retitle with a signal.
	caughtExit = regexp.MustCompile(`\bexit code \d+` + afterSignal + `(SIG[A-Z]+)`)
)

// ownSignal returns the name of the fatal signal that a program has reported just before its exit,
// or "". A child prints the same report, so the exit code must be one that follows a report. The
// first signal counts, because the handler can cause another one.
func ownSignal(all []*message, code int32, class Class, end time.Time) string {
	bySignal := logtrace.IsSignal(corefile.SignalName(int(code) - signalBase))
	byAbort := code == failedAbort && class != commandNotFound
	if code != afterReport && !bySignal && !byAbort {
		return ""
	}
	for _, m := range all {
		if end.Sub(m.Time) <= reportTime && m.reportsSignal() {
			return fatalSignalIn(m.Text)
		}
	}
	return ""
}

// fatalSignalIn returns the name of the signal in a line of a report, or "" unless bugs raise it.
func fatalSignalIn(line string) string {
	parts := signalInReport.FindStringSubmatch(line)
	if parts == nil {
		return ""
	}
	number, _ := strconv.Atoi(parts[2]) // 0 has no name
	if name := cmp.Or(parts[1], corefile.SignalName(number), rubySignals[parts[3]]); logtrace.IsSignal(name) {
		return name
	}
	return ""
}

// Retitle adds Signal, if there is one, to a title that is only an exit code.
func (w Words) Retitle(title string) string {
	if w.Signal == "" {
		return title
	}
	return title + afterSignal + w.Signal
}

// SignalInTitle returns the signal that Words.Retitle has added to a title, or "".
func SignalInTitle(title string) string {
	if parts := caughtExit.FindStringSubmatch(title); parts != nil {
		return parts[1]
	}
	return ""
}
