// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"fmt"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// A container that ends without a core has a record that release 21d51f4 can serve, group and show:
// the signal is empty, and the summary has the error as its code and at the beginning of its text.
// Without a stack, it has one frame with the error in angle brackets. That release drops
// spec.process.exit and errorKind, so readers must not depend on them.

const (
	// OutOfMemory is the error of a container that the kernel has killed for lack of memory.
	OutOfMemory = cause.OutOfMemory
	// OOMKilled is the reason that the container runtime reports for a run in which the kernel has
	// killed any process for lack of memory.
	OOMKilled = "OOMKilled"
	// SharedWorkload is spec.workloadName of the plain exits and the probable death tests of pods
	// that run once and have no lasting name, such as those of a CI system.
	SharedWorkload = "one-off-tasks"
	// ReasonModeNone is status.core.reason of the exits on a node that runs in mode none.
	ReasonModeNone = "mode-none"
	// ReasonNotCapturing is status.core.reason of a death by a fault in mode file, or on a node
	// that refuses cores.
	ReasonNotCapturing = "not-capturing"
)

// ExitError returns the error of a container without a trace in its log. The reason OOMKilled
// remains after the kill of any process, so it does not explain SIGTERM or a success. The runtime
// can lose it, but SIGKILL alone proves nothing: it also follows a failed probe.
func ExitError(code int32, reason string) string {
	if reason == OOMKilled && code != lastwords.Terminated && code != 0 {
		return OutOfMemory
	}
	return fmt.Sprint(cause.ExitCode, code)
}

// SetExit completes the record of a container that ended without a core: its status with the
// summary and the group, and its executable. The spec must have the container name and
// process.exit, from which SetExit removes an ending or a class that does not explain the end.
// trace is the fatal trace in the log, or nil. The errorKind is Uncaught, OutOfMemory or Exit.
func SetExit(c *v1alpha1.PodCrash, trace *logtrace.Trace) {
	trace = exitCause(c.Spec.Process.Exit, trace)
	c.Spec.Process.Executable = c.Spec.ContainerName // the program is unknown after its end
	if c.Spec.WorkloadName == SharedWorkload {
		c.Spec.Process.Executable = SharedWorkload // the names of their containers can be random too
	}
	c.Status.Core = v1alpha1.CoreStatus{State: v1alpha1.CoreMissing, Reason: "exited", Message: "the container ended without a core dump"}
	c.Status.Summary = &v1alpha1.CrashSummary{Logged: trace.Logged}
	setTraceAndGroup(c, trace)
	c.Status.Summary.Title, c.Status.Summary.Text = text.Exit(c)
}

// exitCause returns the trace if it explains an exit, and otherwise an error without frames. It
// removes the facts from the exit that a more certain one outranks.
func exitCause(e *v1alpha1.ContainerExit, trace *logtrace.Trace) *logtrace.Trace {
	plain := &logtrace.Trace{Error: ExitError(e.Code, e.Reason)}
	oom := plain.Error == OutOfMemory
	signaled := lastwords.Signaled(e.Code)
	interrupted := oom || signaled || e.Ending.ByKubelet() // errors in the log are then consequences
	if interrupted || lastwords.Class(e.ErrorClass).Text() == "" {
		e.ErrorClass = ""
	}
	if oom && e.Ending.ByKubelet() {
		e.Ending = ""
	}
	switch {
	case trace == nil, signaled, e.Code == 0, trace.Logged && interrupted:
		return plain
	}
	return trace
}

// SetDetails adds what replaces the location of an exit without a stack, after SetExit.
// text.CrashedIn returns it. Empty details change nothing.
func SetDetails(s *v1alpha1.CrashSummary, details string) {
	if details != "" && frames.LacksStack(s.Frames) {
		s.Details = details
		s.Text += ": " + details
	}
}

// IsUncaught reports whether a record describes an exit with the trace of an error.
func IsUncaught(c *v1alpha1.PodCrash) bool {
	return KindOf("", c.Status.Summary) == v1alpha1.ErrorUncaught
}

// GroupExitKind returns Uncaught, OutOfMemory or Exit for a group of containers that ended without
// a core, and "" for other groups.
func GroupExitKind(g *v1alpha1.CrashGroup) v1alpha1.ErrorKind {
	if g.Spec.SignalName != "" || g.Status.Reason == "" {
		return ""
	}
	return cause.ExitKind(g.Status.Reason)
}
