// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"encoding/json"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

// HeapProfile converts a heap to that of the API, within its limits and with printable texts. It
// returns nil for nil, and if a number is out of range.
func HeapProfile(heap *stacktrace.Heap) (profile *v1alpha1.HeapProfile) {
	data, _ := json.Marshal(heap) // never fails; the fields have the same names in JSON
	if json.Unmarshal(data, &profile) != nil || profile == nil {
		return nil
	}
	profile.Functions = profile.Functions[:min(len(profile.Functions), v1alpha1.MaxHeapFunctions)]
	profile.Goroutines = profile.Goroutines[:min(len(profile.Goroutines), v1alpha1.MaxHeapFunctions)]
	profile.Threads = nil
	for _, stack := range heap.Stacks {
		own := ownFrames(stack)
		known := slices.ContainsFunc(profile.Threads, func(t v1alpha1.HeapThread) bool { return slices.Equal(t.Frames, own) })
		if own != nil && !known && len(profile.Threads) < v1alpha1.MaxHeapThreads {
			profile.Threads = append(profile.Threads, v1alpha1.HeapThread{Frames: own})
		}
	}
	if p := profile.Python; p != nil {
		p.Variables = p.Variables[:min(len(p.Variables), v1alpha1.MaxHeapVariables)]
	}
	if d := profile.JavaDump; d != nil {
		d.Variables = d.Variables[:min(len(d.Variables), v1alpha1.MaxHeapVariables)]
	}
	safetext.Fields(profile, stacktrace.MaxText)
	return profile
}

// ownFrames returns the innermost functions of the user, each with the dependency that it calls.
func ownFrames(traced []stacktrace.Frame) (own []v1alpha1.CrashFrame) {
	stack := frames.Traced(traced)
	for len(own) < v1alpha1.MaxHeapFrames {
		i := cause.IndexUser(stack)
		if i < 0 {
			break
		}
		f := *stack[i].CrashFrame
		f.Dependency = stack[:i].Package()
		own = append(own, f)
		stack = stack[i+1:]
	}
	return own
}
