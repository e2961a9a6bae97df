// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"cmp"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// A node of release 5eb836a2 read less from logs, could blame another thread, and kept other frames
// of a long stack. A new record names the group of what that node would have stored, so that a
// known bug does not look new after an upgrade.

// releasedTrace returns the summary of that release for a crash, before the trace is added to it.
func releasedTrace(c *v1alpha1.PodCrash, trace *logtrace.Trace) *v1alpha1.CrashSummary {
	old := *c.Status.Summary
	if exit := c.Spec.Process.Exit; trace.Missed && exit != nil {
		trace = &logtrace.Trace{Error: ExitError(exit.Code, exit.Reason)}
	}
	setLogTrace(frames.Second, &old, cmp.Or(trace.Earlier, trace))
	return &old
}

// releasedCores returns the summaries of that release for a report, which can be nil.
func releasedCores(s *v1alpha1.CrashSummary, r *stacktrace.Report) []*v1alpha1.CrashSummary {
	if r == nil || len(r.Stacks) == 0 {
		return nil
	}
	all := []*v1alpha1.CrashSummary{releasedCore(*s, r.Stacks[0].Frames)}
	if r.Receiver != nil {
		received := *s
		received.Address = ""
		received.ErrorKind = ""
		addFirstError(&received, r.Crash, &stacktrace.FirstError{Siginfo: r.Crash.Siginfo()}, frames.Traced(r.Receiver))
		all = append(all, releasedCore(received, r.Receiver))
	}
	return all
}

// releasedCore returns the summary with the frames that the release kept of a stack.
func releasedCore(s v1alpha1.CrashSummary, stack []stacktrace.Frame) *v1alpha1.CrashSummary {
	others := s.Stacks
	s.Stacks = nil // they are shortened first
	fitFrames(&s, stack, cause.Find(frames.Second.Classify(frames.Convert(stack)), cause.EndedItself(&s)))
	s.Stacks = others
	return &s
}
