// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hang

import (
	"slices"

	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
)

// hangCalls is the number of functions that identify a hang. The innermost one is often a function
// that waits for many callers.
const hangCalls = 3

// Watched returns the stack of the main thread if another thread has aborted the process, or nil.
// In Go, the main thread has no meaning.
func Watched(r *stacktrace.Report) *stacktrace.Stack {
	if len(r.Stacks) == 0 || len(r.Goroutines) > 0 || Interrupted(r.Crash) || slices.Contains(r.Stacks[0].IDs, r.Crash.PID) {
		return nil
	}
	if r.Fault && !cause.FaultInAbort(frames.Traced(r.Stacks[0].Frames)) {
		return nil
	}
	return StackOf(r, r.Crash.PID)
}

// Calls returns the innermost functions of the program. Those of a script take precedence.
func Calls(stack frames.Stack) (calls frames.Stack) {
	if stack.Contains(frames.Script) {
		stack = slices.DeleteFunc(slices.Clone(stack), func(f frames.Frame) bool { return !f.Is(frames.Script) })
	}
	for i := cause.IndexProgram(stack); i >= 0 && len(calls) < hangCalls; i = cause.IndexProgram(stack) {
		calls = append(calls, stack[i])
		stack = stack[i+1:]
	}
	return calls
}
