// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace/logline"
)

// After a signal in C code, Go prints a report: the line goSignal, the code of the signal, the
// stacks with hex dumps, and the registers. See sighandler in runtime/signal_unix.go.
var (
	// goRaised matches the code SI_TKILL of abort(3), as an unsigned number of 64 or 32 bits. A
	// signal from kill(1) has the code 0.
	goRaised = regexp.MustCompile(`^PC=\S+ m=\d+ sigcode=(18446744073709551610|4294967290)\b`)
	// goRegister matches the lines with which a report ends.
	goRegister = regexp.MustCompile(`^\w{2,6} +0x[\da-f]+$`)
)

func beginsGoReport(l logline.Line) bool { return goSignal.MatchString(l.Head()) }

// abortReason returns the result of lastSentence for the lines before an index, if Go reports
// there that C code has aborted. Otherwise it returns nil.
func abortReason(lines []logline.Line, report int) []int {
	if lines[report].Head() != "SIGABRT: abort" {
		return nil
	}
	code := slices.IndexFunc(lines[report:], func(l logline.Line) bool { return strings.HasPrefix(l.Head(), "PC=") })
	if code < 0 || !goRaised.MatchString(lines[report+code].Head()) {
		return nil
	}
	return lastSentence(lines[:report], lines[report].Time)
}

// withoutGoReports removes all but the first line of each report. What a parent logs after the
// registers remains. It modifies lines.
func withoutGoReports(lines []logline.Line) []logline.Line {
	kept := lines[:0]
	afterReport := 0 // the length of kept after the first line of the last report
	for _, l := range lines {
		switch {
		case beginsGoReport(l):
			kept = append(kept, l)
			afterReport = len(kept)
		case afterReport > 0 && goRegister.MatchString(l.Head()) && l.Time.Sub(kept[afterReport-1].Time) <= reportTime:
			kept = kept[:afterReport]
		default:
			kept = append(kept, l)
		}
	}
	return kept
}
