// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cause

import "example.io/coredump/pkg/crash/frames"

// Blame divides the stack of a crash.
type Blame struct {
	// Stack is that of the first error, without the functions that handle it.
	Stack frames.Stack
	// Faulty is the index of the function that caused the crash. The functions from First to Faulty
	// belong to the program, but only report the error.
	First, Faulty int
}

// Cause returns the frames that begin with the function that caused the crash.
func (b Blame) Cause() frames.Stack { return b.Stack[b.Faulty:] }

// Find blames the innermost function with a source file of the program, not of its toolchain,
// unless it only reports the error. If a library function had a fault, such as strlen, the cause
// begins with that function. If the process ended itself in a signal handler, the cause is the
// function that the signal interrupted.
func Find(stack frames.Stack, endedItself bool) Blame {
	_, stack = FirstSignal("", stack)
	endedItself = endedItself || FaultInAbort(stack)
	signal := stack.Index(frames.Signal)
	if handlesFault := signal > 0 && stack[signal-1].Is(frames.FaultHandler); endedItself || handlesFault {
		stack = stack[signal+1:]
	}
	if i := indexFailedReport(stack); i >= 0 && !endedItself {
		return Blame{stack, i, skipReport(stack, i)}
	}
	// A Go function that handles a panic can panic again. The first panic is the outermost one.
	for stack.Contains(frames.GoPanic) {
		stack = stack[stack.Index(frames.GoPanic)+1:]
	}
	for endedItself && stack[:max(0, len(stack)-1)].Contains(frames.FailedCheck) {
		stack = stack[stack.Index(frames.FailedCheck)+1:]
	}
	first := IndexProgram(stack)
	if first < 0 { // only libraries
		first = max(0, stack.Index(frames.Named))
	} else if cause := skipReporters(stack, first, endedItself); cause > first {
		return Blame{stack, first, cause}
	} else if !endedItself && !stack[first].Is(frames.Script) && first > 0 && IsLibraryCall(stack[first-1:]) {
		first--
	}
	return Blame{stack, first, first}
}

// IsLibraryCall reports whether the first frame is a named function of a system library that the
// second one called.
func IsLibraryCall(stack frames.Stack) bool {
	return len(stack) > 1 && stack[0].Is(frames.Named) && stack[0].Is(frames.System) && !stack[1].Is(frames.System)
}

// WithoutLibraryCall returns the frames without the library function that the program called.
func WithoutLibraryCall(blamed frames.Stack) frames.Stack {
	if IsLibraryCall(blamed) {
		return blamed[1:]
	}
	return blamed
}
