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

// Reason is like text.Reason, for a record.
func Reason(c *v1alpha1.PodCrash) string {
	return text.Reason(c.Spec.Process.SignalName, c.Status.Summary)
}

// CausedIn is like text.CrashedIn, for the result of SummaryCause.
func CausedIn(blamed []v1alpha1.CrashFrame) string {
	return text.CausedIn(frames.Current.Classify(blamed))
}

// GroupCrashedIn is like text.CrashedIn, for a group.
func GroupCrashedIn(g *v1alpha1.CrashGroup) string {
	return cmp.Or(CausedIn(g.Status.Frames), cause.ExitDetails(example(g)))
}

// GroupReason is like Reason, for a group. It returns "" if only the signal is known.
func GroupReason(g *v1alpha1.CrashGroup) string { return cmp.Or(g.Status.Title, g.Status.Reason) }

// GroupText is like text.Sentence, for a group.
func GroupText(g *v1alpha1.CrashGroup) string { return text.Titled(example(g)) }

// example returns what a group contains of the summary of its typical crash.
func example(g *v1alpha1.CrashGroup) *v1alpha1.CrashSummary {
	s := &g.Status
	return &v1alpha1.CrashSummary{Text: s.Text, Title: s.Title, Details: s.Details, Frames: s.Frames}
}

// FormatUnsupported returns a sentence if the node could not read the runtime of the program, and
// else "". s can be nil.
func FormatUnsupported(s *v1alpha1.CrashSummary) string {
	if s == nil || cause.Unsupported(s) == "" {
		return ""
	}
	return "Functions can be missing, because " + cause.Unsupported(s) + "."
}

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
