// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cause

import "example.io/coredump/pkg/crash/frames"

// maxBetween is the number of functions of dependencies, or without names, that a reporter can
// call to end the program.
const maxBetween = 4

// skipReporters returns the index of the function that has found an error, if the function at the
// index first only reports it, as the handler of an assertion does. Otherwise it returns first.
//
// Reporters cannot return, or their names say what they do. But a function that always crashes
// cannot return either, nor can its callers. So that rule only counts if it ends before main.
func skipReporters(stack frames.Stack, first int, endedItself bool) int {
	reports := func(frames.Stack) bool { return false }
	switch {
	case !endsOnPurpose(stack, first, endedItself):
	case first > 0 && stack[first-1].Is(frames.Throw):
		// An ordinary function can always throw, for example after the compiler has specialized it.
		reports = namedAsReporter
	default:
		return skipReport(stack, first)
	}
	cause, _ := skip(stack, first, reports)
	return cause
}

// endsOnPurpose reports whether the function at the index first has decided to end the program.
func endsOnPurpose(stack frames.Stack, first int, endedItself bool) bool {
	switch {
	case first > 0:
		return endedItself && stack[first-1].Is(frames.Ending)
	case endedItself && stack[0].Is(frames.Go):
		return true
	}
	return cannotReturn(stack) && namedAsReporter(stack) // some reporters cause a fault
}

// skipReport is like skipReporters, if the program is known to end on purpose.
func skipReport(stack frames.Stack, first int) int {
	blamed, found := skip(stack, first, func(f frames.Stack) bool { return namedAsReporter(f) || cannotReturn(f) })
	if !found {
		blamed, _ = skip(stack, first, namedAsReporter)
	}
	return blamed
}

func namedAsReporter(stack frames.Stack) bool { return stack[0].Is(frames.Reporter) }

// cannotReturn reports whether the first function, or the one into which it is inlined, cannot
// return. gcc moves the branch that aborts to a function such as parse.part.0, and inlines the rest
// into the caller. Such a part does not count.
func cannotReturn(stack frames.Stack) bool {
	i := stack.Physical()
	f := stack[i]
	calledByRest := f.Is(frames.Named) && i+1 < len(stack) && stack[i+1].Function == f.Function
	return f.NoReturn && !f.Is(frames.Part) && !calledByRest
}

// skip skips the functions that report errors, and those that the owner of the program has named as
// helpers. If no function but main has called them, it returns the outermost one and false.
func skip(stack frames.Stack, first int, reports func(frames.Stack) bool) (blamed int, found bool) {
	blamed = first
	for i := first; i <= blamed+maxBetween; {
		skipped := stack[i].Is(frames.Delegating) || reports(stack[i:])
		if !skipped && stack[i].Is(frames.Named) && !stack[i].Is(Foreign) {
			break
		}
		caller := i + 1 + indexCaller(stack[i+1:])
		onlyMain := stack[caller].Is(frames.Main) && !stack[i].Is(frames.Delegating|frames.OnlyReporter)
		if caller == i || onlyMain {
			if skipped {
				return i, false
			}
			break
		}
		if i = caller; skipped {
			blamed = caller
		}
	}
	return blamed, true
}

// indexCaller is like IndexProgram, but does not look beyond a signal handler.
func indexCaller(stack frames.Stack) int {
	if i := stack.Index(frames.Signal); i >= 0 {
		stack = stack[:i]
	}
	return IndexProgram(stack)
}

// indexFailedReport returns the index of a function that was writing the report of a panic or a
// failed assertion, or -1. A fault in that report is not the first error. The name of one function
// is not enough: a function such as catch_panic runs ordinary code.
func indexFailedReport(stack frames.Stack) int {
	for i := 1; i < len(stack) && stack[i-1].Omitted == 0; i++ {
		givesUp := stack[i].Is(frames.GivingUp) && !stack[i].Is(frames.Script|frames.Managed)
		if givesUp && stack[i-1].Is(frames.Describing) && IndexProgram(stack[i:]) == 0 &&
			!stack[i:].Contains(frames.Signal) { // then the signal came first
			return i
		}
	}
	return -1
}
