// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"encoding/json"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/hang"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
)

// maxSummary limits the size of a summary in bytes. Lists of dumps are limited by the size of their
// records, and a record should have less than 16 KiB.
const maxSummary = 12 << 10

// addStacks adds the stacks of a report to the summary. It adds fewer frames if the summary exceeds
// maxSummary. b divides the stack of the crashing thread.
//
// These frames determine the group, so their choice must not change. Finish replaces them.
func addStacks(s *v1alpha1.CrashSummary, report *stacktrace.Report, h hang.Hang, b cause.Blame) {
	threads := newThreads(report, h, otherStacks(report, h))
	for crashed, others := v1alpha1.MaxFrames, v1alpha1.MaxStackFrames; ; {
		setFrames(s, report.Stacks[0].Frames, b, crashed)
		setStacks(s, threads, func(*thread) int { return others })
		if fits(s) || crashed == 1 {
			return
		}
		if others > 0 {
			others /= 2
		} else {
			crashed /= 2
		}
	}
}

// setFrames sets the stack of the crashing thread to n of the frames.
func setFrames(s *v1alpha1.CrashSummary, stack []stacktrace.Frame, b cause.Blame, n int) {
	s.Frames = frames.Convert(shorten(stack, mostUseful(stack, b, n)))
	setTrace(s, v1alpha1.MaxTrace)
}

// setTrace sets the trace to at most n lines.
func setTrace(s *v1alpha1.CrashSummary, n int) {
	s.Trace = text.Frames(s.Frames)
	s.Trace = s.Trace[:min(len(s.Trace), n)]
}

// fitFrames sets as many frames of the crashing thread as fit into the summary.
func fitFrames(s *v1alpha1.CrashSummary, stack []stacktrace.Frame, b cause.Blame) {
	for n := v1alpha1.MaxFrames; n > 0; n /= 2 {
		if setFrames(s, stack, b, n); fits(s) {
			return
		}
	}
}

// fits reports whether a summary has at most maxSummary bytes.
func fits(s *v1alpha1.CrashSummary) bool {
	b, err := json.Marshal(s)
	return err != nil || len(b) <= maxSummary
}

// Depth returns the number of frames of a stack, including the omitted ones.
func Depth(stack []v1alpha1.CrashFrame) (n int) {
	for i := range stack {
		n += 1 + max(int(stack[i].Omitted), 0)
	}
	return n
}

// shorten returns the first frame, and those that keep selects by their index. The frame before a
// gap contains the number of omitted frames.
func shorten(stack []stacktrace.Frame, keep func(i int) bool) (short []stacktrace.Frame) {
	for i, f := range stack {
		if i == 0 || keep(i) {
			short = append(short, f)
		} else {
			short[len(short)-1].Omitted += 1 + f.Omitted
		}
	}
	return short
}

// mostUseful selects n frames of the crashing thread: a fifth are the outermost ones, and most of
// the others begin with the cause. The functions before it only report the error; the first and the
// last of them say most. Without the signal frames among them, Cause would find a function of a
// signal handler.
func mostUseful(stack []stacktrace.Frame, b cause.Blame, n int) (keep func(i int) bool) {
	blamed := len(stack) - len(b.Cause())
	user := len(stack) - len(b.User())
	outermost := n / 5
	reporting := min(blamed, (n-outermost)/4)
	signal := slices.IndexFunc(stack, func(f stacktrace.Frame) bool { return f.Function == stacktrace.SignalFrame })
	reports := func(i int) bool {
		return i < (reporting+1)/2 || i >= blamed-reporting/2 || i == signal || stack[i].Signal != ""
	}
	last := blamed + n - outermost
	for i := range blamed {
		if reports(i) {
			last--
		}
	}
	if user >= last && user < len(stack)-outermost { // it replaces another frame
		last--
	}
	return func(i int) bool {
		switch {
		case i == blamed || i == user || i >= len(stack)-outermost:
			return true
		case i < blamed:
			return reports(i)
		}
		return i < last
	}
}

// WithoutStacks returns a small copy of a summary for lists. It contains no modules and no stacks
// except the frames that text.CrashedIn and text.Sentence need. text.Reason returns the same for
// both. signal is the name of the signal that ended the process.
func WithoutStacks(signal string, s *v1alpha1.CrashSummary) *v1alpha1.CrashSummary {
	if s == nil {
		return nil
	}
	small := *s
	small.Stacks = nil
	small.Others = nil
	small.Modules = nil
	small.Trace = nil
	c := cause.Of(s)
	blamed := c.Cause().Plain()
	whole := text.CrashedIn(s)
	for n := 2; ; n *= 2 { // inlined functions need the frame of their caller
		small.Frames = blamed[:min(n, len(blamed))]
		if n >= len(blamed) || text.CrashedIn(&small) == whole {
			break
		}
	}
	if extension := c.Extension(); extension != nil {
		small.Frames = append(extension[:extension.Physical()+1].Plain(), small.Frames...)
	}
	if native := c.JNI(); native != nil {
		small.Frames = append(native.Plain(), small.Frames...)
	}
	if cause.IsExit(s) { // its error does not depend on frames
		return &small
	}
	if reason := text.Reason(signal, s); reason != text.Reason(signal, &small) {
		small.Reason = reason
	}
	return &small
}
