// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package signature

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
)

// Key returns the group of a crash that has a summary, with the signatures of earlier rules. r is
// the report from which the summary was made, or nil.
func Key(c *v1alpha1.PodCrash, r *stacktrace.Report) *v1alpha1.CrashGroupKey {
	signature := Group(frames.Current, c)
	earlier := firstSignatures(c)
	if r != nil && r.Earlier != nil {
		earlier = append(earlier, firstSignatures(withFrames(c, frames.Convert(r.Earlier)))...)
	}
	if hasRoles(c.Status.Summary) {
		earlier = append(earlier, Group(frames.Current, withoutRoles(c)))
	}
	slices.Sort(earlier)
	earlier = slices.DeleteFunc(slices.Compact(earlier), func(e string) bool { return e == signature })
	earlier = earlier[:min(len(earlier), v1alpha1.MaxEarlierGroups)]
	return &v1alpha1.CrashGroupKey{Rule: int32(frames.Current), Signature: signature, EarlierSignatures: earlier}
}

func hasRoles(s *v1alpha1.CrashSummary) bool {
	hasRole := func(f v1alpha1.CrashFrame) bool { return f.Role != "" }
	return slices.ContainsFunc(s.Frames, hasRole) ||
		slices.ContainsFunc(s.Stacks, func(t v1alpha1.ThreadStack) bool { return slices.ContainsFunc(t.Frames, hasRole) })
}

// withoutRoles returns the crash as it was recorded before its owner added annotations.
func withoutRoles(c *v1alpha1.PodCrash) *v1alpha1.PodCrash {
	c = c.DeepCopy()
	s := c.Status.Summary
	for _, stack := range append(s.Stacks, v1alpha1.ThreadStack{Frames: s.Frames}) {
		for i := range stack.Frames {
			stack.Frames[i].Role = ""
		}
	}
	return c
}
