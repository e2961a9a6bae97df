// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cause

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/frames"
)

const (
	// firstPage is the size of the memory at address 0, which is never mapped.
	firstPage = 4096
	// deepFault and deepAbort are the numbers of omitted frames that show a stack overflow, if the
	// stack pointer is unknown. Some runtimes, such as Go and .NET, abort after one.
	deepFault, deepAbort = 1000, 10000
)

// Kind returns the kind of the first error of a crash, or "" for a snapshot and if it is unknown.
// signal is the name of the signal that ended the process. If the summary lacks the kind, as those
// of release 21d51f4 do, Kind derives it from the frames. It does not depend on Cause.
func (c Crash) Kind(signal string) v1alpha1.ErrorKind {
	s := c.CrashSummary
	maybeFault := s.ErrorKind == "" || s.ErrorKind == v1alpha1.ErrorFault
	switch {
	case IsExit(s):
		return ExitKind(s.Code)
	case signal == "" || IsSnapshot(s):
		return ""
	case maybeFault && !EndedItself(s) && indexFailedReport(c.Stack) >= 0:
		return v1alpha1.ErrorAbort
	case s.ErrorKind != "":
		return s.ErrorKind
	}
	signal, stack := FirstSignal(signal, c.Stack)
	handled := stack.Contains(frames.Signal)
	fromOutside := s.Code == SentByKill && !handled
	_, null := NullOffset(s)
	switch {
	case JavaHeapFull(stack), stack.Contains(frames.JavaScriptHeapFull):
		return v1alpha1.ErrorHeapFull
	case signal == "SIGABRT" && !fromOutside, FaultInAbort(stack):
		if omitsFrames(stack, deepAbort) {
			return v1alpha1.ErrorStackOverflow
		}
		return v1alpha1.ErrorAbort
	case WasSent(s) && !handled, slices.Contains([]string{"SIGABRT", "SIGQUIT", "SIGXCPU", "SIGXFSZ"}, signal):
		return v1alpha1.ErrorSignal
	case signal == "SIGSEGV" && !null && omitsFrames(stack, deepFault):
		return v1alpha1.ErrorStackOverflow
	case signal == "SIGTRAP":
		return v1alpha1.ErrorTrap
	}
	return v1alpha1.ErrorFault
}

// FirstSignal returns the name of the signal of the first error, and the frames without those of
// its handler. last is the signal that ended the process.
func FirstSignal(last string, stack frames.Stack) (string, frames.Stack) {
	if i := slices.IndexFunc(stack, func(f frames.Frame) bool { return f.Signal != "" }); i >= 0 {
		return stack[i].Signal, stack[i+1:]
	}
	return last, stack
}

// FaultInAbort reports whether the innermost function is abort(3). The first process of a PID
// namespace does not receive its own SIGABRT, so the C library causes a fault; see
// pid_namespaces(7).
func FaultInAbort(stack frames.Stack) bool {
	i := slices.IndexFunc(stack, func(f frames.Frame) bool { return !f.Inlined })
	return i >= 0 && stack[i].Is(frames.Abort)
}

func omitsFrames(stack frames.Stack, n int32) bool {
	return slices.ContainsFunc(stack, func(f frames.Frame) bool { return f.Omitted >= n })
}

// JavaHeapFull reports whether HotSpot has ended a process because its heap was full, which it only
// does with -XX:+CrashOnOutOfMemoryError. It reports other limits from other functions.
func JavaHeapFull(stack frames.Stack) bool {
	i := stack.Index(frames.JavaLimit)
	return i >= 0 && i+1 < len(stack) && stack[i+1].Is(frames.JavaAllocator)
}
