// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"cmp"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/hang"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
)

// Text describes a crash in a sentence that begins with the error; see text.Sentence.
func Text(signal string, s *v1alpha1.CrashSummary) string { return text.Sentence(signal, s) }

// Reason is like ReasonOf, for a record.
func Reason(c *v1alpha1.PodCrash) string {
	return ReasonOf(c.Spec.Process.SignalName, c.Status.Summary)
}

// ReasonOf describes the first error of a crash; see text.Reason.
func ReasonOf(signal string, s *v1alpha1.CrashSummary) string { return text.Reason(signal, s) }

// SignalReason describes the usual error behind a signal, if only the result of Cause is known.
func SignalReason(signal string, blamed []v1alpha1.CrashFrame) string {
	return text.SignalReason(signal, blamed)
}

// CrashedIn describes the function that caused the crash, for tables; see text.CrashedIn.
func CrashedIn(s *v1alpha1.CrashSummary) string { return text.CrashedIn(s) }

// CausedIn is like CrashedIn, for the result of SummaryCause.
func CausedIn(blamed []v1alpha1.CrashFrame) string {
	return text.CausedIn(frames.Current.Classify(blamed))
}

// GroupCrashedIn is like CrashedIn, for a group.
func GroupCrashedIn(g *v1alpha1.CrashGroup) string {
	return cmp.Or(CausedIn(g.Status.Frames), cause.ExitDetails(example(g)))
}

// GroupReason is like Reason, for a group. It returns "" if only the signal is known.
func GroupReason(g *v1alpha1.CrashGroup) string { return cmp.Or(g.Status.Title, g.Status.Reason) }

// GroupText is like Text, for a group.
func GroupText(g *v1alpha1.CrashGroup) string { return text.Titled(example(g)) }

// example returns what a group contains of the summary of its typical crash.
func example(g *v1alpha1.CrashGroup) *v1alpha1.CrashSummary {
	s := &g.Status
	return &v1alpha1.CrashSummary{Text: s.Text, Title: s.Title, Details: s.Details, Frames: s.Frames}
}

// FormatReport formats the stack traces of all threads like a debugger.
func FormatReport(r *stacktrace.Report) string { return text.Report(r) }

// FormatFrames formats frames like a debugger, one in each line.
func FormatFrames(stack []v1alpha1.CrashFrame) []string { return text.Frames(stack) }

// FormatFrame formats a frame like FormatFrames, without the number.
func FormatFrame(f *v1alpha1.CrashFrame) string { return text.Frame(f) }

// FormatSource returns the name of the source file of a frame, with the line if that is known.
func FormatSource(f *v1alpha1.CrashFrame) string { return text.Source(f) }

// FormatCalls describes the first n frames in one line, or returns "" if the first has no name.
func FormatCalls(stack []v1alpha1.CrashFrame, n int) string { return text.Calls(stack, n) }

// FormatThreads describes threads with the same stack, and what they were doing.
func FormatThreads(s *v1alpha1.ThreadStack) string { return text.Threads(s) }

// FormatRole returns the mark after the title of a stack, for example " [deadlocked]", or "".
func FormatRole(role v1alpha1.HangRole) string { return text.Role(role) }

// FormatRemark explains why the end of a process does not count as a crash, or returns "".
func FormatRemark(p *v1alpha1.Process) string { return text.Remark(p) }

// FormatUnsupported returns a sentence if the node could not read the runtime of the program, and
// else "". s can be nil.
func FormatUnsupported(s *v1alpha1.CrashSummary) string {
	if s == nil || cause.Unsupported(s) == "" {
		return ""
	}
	return "Functions can be missing, because " + cause.Unsupported(s) + "."
}

// ParseThreadNames returns the printable names in the file proc/threads of a crash context.
func ParseThreadNames(data []byte) map[int64]string { return text.ParseThreadNames(data) }

// FormatCause describes the function that caused the crash, and its callers, with n functions in
// total. It returns "" if r is nil or no function has a name.
func FormatCause(r *stacktrace.Report, n int) string {
	if r == nil {
		return ""
	}
	if s := Summary(r.Crash, r); s != nil {
		return text.Place(cause.Of(s), n)
	}
	return ""
}

// FormatHang returns the title of the hang in a report, or "" if there is none or r is nil.
func FormatHang(r *stacktrace.Report) string {
	if r == nil {
		return ""
	}
	title, _ := text.Hang(r, hang.Find(r.Crash, r))
	return title
}
