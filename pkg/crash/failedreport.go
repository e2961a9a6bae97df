// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/pattern"
)

// candidate matches all functions for a panic or a failed assertion, and others. A call of words
// for each frame would triple the CPU time of the API server for a list.
var candidate = pattern.New(`(?i)assert|panic`)

// These patterns match the result of words.
var (
	// givingUp matches the functions that a program calls for a panic or a failed assertion.
	givingUp = pattern.New(`(^|_)(assert|panic)f?(_fail(ed)?)?$`)
	// checking also matches their variants, such as assert_with_info.
	checking = pattern.New(`(^|_)(assert|panic)`)
	// describing matches the functions that describe or test the state of a program before it ends.
	describing = pattern.New(`(^|_)((crash|bug)_report|backtrace|stack_?trace|mem(ory)?_?test)(_|$)`)
)

// indexFailedReport returns the index of a function that was writing the report of a panic or a
// failed assertion, or -1. A fault in that report is not the first error. The name of one function
// is not enough: a function such as catch_panic runs ordinary code.
func indexFailedReport(frames []v1alpha1.CrashFrame) int {
	for i := 1; i < len(frames) && frames[i-1].Omitted == 0; i++ {
		f := &frames[i]
		if candidate.MatchString(f.Function) && !isScript(*f) && !languageOf(f).handlesFaults &&
			givingUp.MatchString(words(f)) && describing.MatchString(words(&frames[i-1])) && indexProgram(frames[i:]) == 0 &&
			!slices.ContainsFunc(frames[i:], isSignalFrame) { // then the signal came first
			return i
		}
	}
	return -1
}
