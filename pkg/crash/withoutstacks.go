// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
)

// WithoutStacks returns a small copy of a summary for lists. It contains no modules and no stacks
// except the frames that CrashedIn and Text need. ReasonOf returns the same for both. signal is the
// name of the signal that ended the process.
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
	whole := CrashedIn(s)
	for n := 2; ; n *= 2 { // inlined functions need the frame of their caller
		small.Frames = blamed[:min(n, len(blamed))]
		if n >= len(blamed) || CrashedIn(&small) == whole {
			break
		}
	}
	if extension := c.Extension(); extension != nil {
		small.Frames = append(extension[:extension.Physical()+1].Plain(), small.Frames...)
	}
	if cause.IsExit(s) { // its error does not depend on frames
		return &small
	}
	if reason := ReasonOf(signal, s); reason != ReasonOf(signal, &small) {
		small.Reason = reason
	}
	return &small
}
