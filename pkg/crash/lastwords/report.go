// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/stacktrace/logline"
)

var (
	// reportSignal matches the line with the signal in the long report that a program prints about
	// its own crash: that of HotSpot, MariaDB or MySQL, Redis or Valkey, and Ruby.
	reportSignal = regexp.MustCompile(`^#  SIG[A-Z]+ \(0x\w+\) at pc=| got signal \d+ ;| crashed by signal: \d+|(^|: )\[BUG\] (Segmentation fault|Bus Error|Illegal instruction)`)
	// goSignal is the same for Go, which follows it with a SIGQUIT for each further thread.
	goSignal = regexp.MustCompile(`^SIG(SEGV|BUS|ILL|FPE|TRAP|SYS|ABRT): [a-z -]+$`)
	// abortSignal matches such a line if another error has made the program raise the signal.
	abortSignal = regexp.MustCompile(`^SIGABRT|signal:? 6\b`)
)

func (m *message) reportsSignal() bool {
	return reportSignal.MatchString(m.Text) || goSignal.MatchString(m.Text)
}

// erlangDump begins the last line of Erlang. The line before it is the reason.
const erlangDump = "Crash dump is being written to: "

// EndsWithReport reports whether a log ends with the long report of a program about its crash. The
// last lines of such a report do not explain the crash: they contain a memory map, for example.
func EndsWithReport(log []byte) bool {
	log, _ = Split(log)
	lines := logline.Last(log, Window)
	if len(lines) == 0 {
		return false
	}
	end := lines[len(lines)-1].Time
	return slices.ContainsFunc(lines, func(l logline.Line) bool {
		head := l.Head()
		return end.Sub(l.Time) <= reportTime && (reportSignal.MatchString(head) || strings.Contains(head, " BUG REPORT END. "))
	})
}

// reportedReason returns the line with the error or the signal in a report just before an end, or
// nil. The reason for an abort outranks its signal.
func reportedReason(all []*message, end time.Time) *message {
	for i, m := range slices.Backward(all) {
		switch {
		case end.Sub(m.Time) > reportTime:
			return nil
		case strings.HasPrefix(m.Text, erlangDump) && i > 0:
			return all[i-1]
		case m.reportsSignal():
			explains := func(before *message) bool { return m.Time.Sub(before.Time) < pause && before.Is(logline.Abort) }
			if first := slices.IndexFunc(all[:i], explains); first >= 0 && abortSignal.MatchString(m.Text) {
				return all[first]
			}
			if reason := abortReason(linesOf(all), i); reason != nil {
				return all[reason[0]]
			}
			return m
		}
	}
	return nil
}

func linesOf(all []*message) (lines []logline.Line) {
	for _, m := range all {
		lines = append(lines, m.Line)
	}
	return lines
}
