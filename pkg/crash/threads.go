// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/hang"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
)

// otherStacks returns all stacks except the crashing thread's, the most useful one first. The
// goroutines of a Go program say more than its threads.
func otherStacks(r *stacktrace.Report, h hang.Hang) []stacktrace.Stack {
	return h.Sort(r, slices.Concat(programFirst(r.Goroutines), r.Stacks[1:]))
}

// programFirst returns the stacks that contain functions of the program, and then the others.
func programFirst(stacks []stacktrace.Stack) []stacktrace.Stack {
	var program, others []stacktrace.Stack
	for _, s := range stacks {
		if hang.InProgram(&s) {
			program = append(program, s)
		} else {
			others = append(others, s)
		}
	}
	return append(program, others...)
}

// isMain reports whether a stack is the main thread's, or in Go the main goroutine's.
func isMain(r *stacktrace.Report, s *stacktrace.Stack) bool {
	if len(r.Goroutines) > 0 {
		return s.State != "" && slices.Contains(s.IDs, cause.MainGoroutine)
	}
	return slices.Contains(s.IDs, r.Crash.PID)
}

// thread is an entry for CrashSummary.Stacks before its frames are chosen.
type thread struct {
	entry v1alpha1.ThreadStack
	stack []stacktrace.Frame
	// own is the index of the innermost function of the program, or -1.
	own  int
	main bool
}

// newThreads converts the first v1alpha1.MaxStacks stacks.
func newThreads(r *stacktrace.Report, h hang.Hang, stacks []stacktrace.Stack) (all []thread) {
	for _, s := range stacks[:min(len(stacks), v1alpha1.MaxStacks)] {
		all = append(all, thread{text.ThreadStack(r, h, &s), s.Frames, cause.IndexOwn(frames.Traced(s.Frames)), isMain(r, &s)})
	}
	return all
}

// frames returns at most n frames. If these are only functions that wait, the frames after the
// first one begin with the innermost function of the program.
func (t *thread) frames(n int) []v1alpha1.CrashFrame {
	first := 1
	if t.own >= n {
		first = t.own
	}
	return frames.Convert(shorten(t.stack, func(i int) bool { return i >= first && i < first+n-1 }))
}

// setStacks sets the stacks of the other threads. limit returns the number of frames for each, or 0
// to omit it.
func setStacks(s *v1alpha1.CrashSummary, threads []thread, limit func(*thread) int) {
	s.Stacks = nil
	for _, t := range threads {
		if n := limit(&t); n > 0 {
			t.entry.Frames = t.frames(n)
			s.Stacks = append(s.Stacks, t.entry)
		}
	}
}
