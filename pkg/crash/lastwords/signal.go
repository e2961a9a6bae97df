// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace/logline"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

const (
	// FailedAbort is the exit code of abort(3) if no signal ends the process, as for PID 1. A shell
	// has the same code for a missing command.
	FailedAbort = 127
	// signalBase is added to the number of a signal in an exit code.
	signalBase = 128
	// AfterReport is the exit code of Go and MySQL after their report.
	AfterReport = 2
	// afterSignal precedes the signal in a title. It is a part of the format of records.
	afterSignal = " after "
)

var (
	// signalInReport matches the name, the number or the words of the signal in a reportSignal.
	signalInReport = regexp.MustCompile(`^(?:#  )?(SIG[A-Z]+)|signal:? (\d+)|\[BUG\] (\w+)`)
	// caughtExit matches a result of Words.Retitle with a signal.
	caughtExit = regexp.MustCompile(`\bexit code \d+` + afterSignal + `(SIG[A-Z]+)`)

	// caughtSignal matches how any other handler reports a signal, in lower case: by its number,
	// its name, or a description. "Aborted" needs the word signal, since requests get aborted too.
	caughtSignal = regexp.MustCompile(`\b(?:caught|received|got):? (?:(?:an?|fatal|deadly|unexpected) )*(?:` +
		`signal(?: number)?\W{1,3}(\d+|aborted)|(?:signal)?\W{0,3}(sig[a-z]+|` +
		`segmentation (?:fault|violation)|segfault|bus error|illegal instruction|floating point exception))\b`)
	// describedSignals has the signals by the first word of their description; see strsignal(3).
	describedSignals = map[string]string{
		"segmentation": "SIGSEGV", "segfault": "SIGSEGV", "bus": "SIGBUS", "illegal": "SIGILL",
		"floating": "SIGFPE", "aborted": "SIGABRT",
	}
	// aboutChild matches such a line of a supervisor or of gdb, in lower case. It does not match a
	// part of a pod's name.
	aboutChild = regexp.MustCompile(`(?:^|[^\w-])(?:child|worker|subprocess)\b|received signal sig[a-z]+, [a-z /]+\.$`)
)

// ownSignal returns the name of the fatal signal that a program has reported just before its exit,
// and its line, or "". The first signal counts, because the handler can cause another one.
//
// A child prints the same report, so a known report needs an exit code that follows it. The exit
// codes of other handlers are unknown, so their words count for any failure without a class.
func ownSignal(all []*message, code int32, class Class, end time.Time) (string, *message) {
	bySignal := logtrace.IsSignal(corefile.SignalName(int(code) - signalBase))
	byAbort := code == FailedAbort && class != commandNotFound
	followsReport := code == AfterReport || bySignal || byAbort
	for _, m := range all {
		switch {
		case end.Sub(m.Time) > reportTime:
		case m.reportsSignal():
			if followsReport {
				return fatalSignalIn(m.Text), m
			}
		case code != 0 && class == "":
			if name := caughtSignalIn(m); name != "" {
				return name, m
			}
		}
	}
	return "", nil
}

// SignalLine returns the line in which OfExit has found Words.Signal, as Words of their own. They
// are zero if there is no such line.
func SignalLine(log []byte, code int32, class Class, end time.Time) Words {
	name, m := ownSignal(classify(linesBefore(log, Window, end)), code, class, end)
	if name == "" {
		return Words{}
	}
	return choose(end, "", m)
}

// catchWords spares most lines the search for caughtSignal.
var catchWords = logline.NewPhrases(`caught|received|got`)

// caughtSignalIn is like fatalSignalIn, for a line of any handler.
func caughtSignalIn(m *message) string {
	if !catchWords.In(m.Words()) {
		return ""
	}
	line := strings.ToLower(m.Text)
	parts := caughtSignal.FindStringSubmatch(line)
	if parts == nil || aboutChild.MatchString(line) {
		return ""
	}
	return fatalSignal(parts)
}

// fatalSignalIn returns the name of the signal in a line of a report, or "" unless bugs raise it.
func fatalSignalIn(line string) string {
	parts := signalInReport.FindStringSubmatch(line)
	if parts == nil {
		return ""
	}
	return fatalSignal(parts)
}

// fatalSignal returns the name of the signal in a match, or "" unless bugs raise it. One group of
// the match has its number, its name or its description.
func fatalSignal(match []string) string {
	word, _, _ := strings.Cut(strings.ToLower(cmp.Or(match[1:]...)), " ")
	number, _ := strconv.Atoi(word) // 0 has no name
	if name := cmp.Or(corefile.SignalName(number), describedSignals[word], strings.ToUpper(word)); logtrace.IsSignal(name) {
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
