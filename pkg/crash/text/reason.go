// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"cmp"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
)

// SignalReason describes the usual error behind a signal, if only the stack from the function with
// the bug on is known.
func SignalReason(signal string, blamed []v1alpha1.CrashFrame) string {
	if signal == "SIGABRT" && len(blamed) > 0 {
		return cmp.Or(aborts[stacktrace.Language(blamed[0].Language)], signals[signal])
	}
	return signals[signal]
}

// Reason describes the first error of a crash in words, for example "null pointer". signal is the
// name of the signal that ended the process, and s can be nil. If nothing else is known, the result
// is signal.
func Reason(signal string, s *v1alpha1.CrashSummary) string {
	if s == nil {
		return signal
	}
	return reason(signal, cause.Of(s))
}

func reason(signal string, c cause.Crash) string {
	s := c.CrashSummary
	if cause.IsExit(s) {
		return cmp.Or(s.Title, s.Code)
	}
	if s.Reason != "" { // the frames are incomplete
		return s.Reason
	}
	kind := c.Kind(signal)
	maybeSent := kind == v1alpha1.ErrorFault && s.Code == "" && s.Address == ""
	if kind == "" || maybeSent {
		return signal
	}
	before, blamed := c.Split()
	signal, before = cause.FirstSignal(signal, before)
	switch kind {
	case v1alpha1.ErrorStackOverflow:
		return "stack overflow"
	case v1alpha1.ErrorHeapFull:
		return fullHeap(c.Stack)
	case v1alpha1.ErrorMissingInstruction:
		return "instruction that this processor lacks"
	case v1alpha1.ErrorSignal:
		if cause.WasSent(s) {
			return signal + " " + s.Code
		}
		return withDetail(signal, s.Code)
	case v1alpha1.ErrorAbort:
		return cmp.Or(reported[frames.Reported(before)], abortReason(before, blamed))
	case v1alpha1.ErrorTrap:
		return cmp.Or(reported[frames.Reported(before)], signals["SIGTRAP"])
	}
	return faultReason(signal, c)
}

// abortReason describes an abort that no function explains. A signal handler can abort for another
// signal, such as the timer of a watchdog. The cause is then the function that it interrupted.
func abortReason(before, blamed frames.Stack) string {
	usual := SignalReason("SIGABRT", blamed.Plain())
	i := before.Index(frames.Signal)
	if usual == signals["SIGABRT"] && i >= 0 && !before[i:].Contains(frames.Abort) {
		return "abort by a signal handler"
	}
	return usual
}

// fullHeap says which heap is full.
func fullHeap(stack frames.Stack) string {
	switch {
	case cause.JavaHeapFull(stack):
		return cause.FullJavaHeap
	case stack.Contains(frames.JavaScriptHeapFull):
		return cause.FullJavaScriptHeap
	}
	return cause.HeapFull
}
