// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// crashTitle returns the title of a crash, which begins with its error, and the line below it.
func crashTitle(c *v1alpha1.PodCrash) (title, details string) {
	s := cmp.Or(c.Status.Summary, &v1alpha1.CrashSummary{})
	if crash.LacksStack(s.Frames) {
		return crash.Reason(c), crash.CrashedIn(s)
	}
	return stackTitle(crash.Reason(c), c.Spec.Process.SignalName, crash.SummaryCause(s), program(c))
}

// groupTitle is like crashTitle, for the typical crash of a group.
func groupTitle(g *v1alpha1.CrashGroup) (title, details string) {
	s := &g.Status
	switch {
	case crash.LacksStack(s.Frames):
		return cmp.Or(crash.GroupReason(g), s.Text), crash.GroupCrashedIn(g)
	case len(s.Frames) == 0 && s.Text != "":
		return s.Text, ""
	}
	why := cmp.Or(crash.GroupReason(g), crash.SignalReason(g.Spec.SignalName, s.Frames), g.Spec.SignalName)
	return stackTitle(why, g.Spec.SignalName, s.Frames, g.Spec.Program)
}

// stackTitle returns an error with its function, and its location with the signal unless the error
// names that.
func stackTitle(why, signal string, cause []v1alpha1.CrashFrame, program string) (title, details string) {
	function, location := place(cause, program)
	if strings.Contains(why, signal) {
		signal = ""
	}
	return join(" in ", why, function), join(" · ", location, signal)
}

// hasStack reports whether frames are those of functions.
func hasStack(frames []v1alpha1.CrashFrame) bool { return len(frames) > 0 && !crash.LacksStack(frames) }
