// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"slices"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
)

func TestSummaryWithoutStacksHasTheSameCause(t *testing.T) {
	libc := v1alpha1.CrashFrame{Function: "strlen", Module: "/usr/lib/x86_64-linux-gnu/libc.so.6", Address: "0x7f01"}
	inlined := v1alpha1.CrashFrame{Function: "std::__invoke<int>", File: "/usr/include/c++/12/bits/invoke.h", Line: 60, Inlined: true, Address: "0x55"}
	main := v1alpha1.CrashFrame{Function: "main", File: "/src/main.cc", Line: 7, Module: "/app/server", Address: "0x55"}
	stripped := v1alpha1.CrashFrame{Module: "/app/server", Offset: "0x1f2c", Address: "0x5501f2c"}
	goroutine := v1alpha1.CrashFrame{Function: "main.wait", File: "/src/main.go", Line: 9, Language: "go", Address: "0x40"}
	for name, test := range map[string]struct {
		summary v1alpha1.CrashSummary
		want    string
	}{
		"library":  {v1alpha1.CrashSummary{Address: "0x8", Frames: []v1alpha1.CrashFrame{libc, main, main, main}}, "strlen, called from main (main.cc:7)"},
		"abort":    {v1alpha1.CrashSummary{Frames: slices.Concat(slices.Repeat([]v1alpha1.CrashFrame{libc}, 5), slices.Repeat([]v1alpha1.CrashFrame{inlined}, 20), []v1alpha1.CrashFrame{main, main, main})}, "main (main.cc:7)"},
		"stripped": {v1alpha1.CrashSummary{Address: "0x8", Frames: []v1alpha1.CrashFrame{stripped, stripped, stripped, libc}}, "server+0x1f2c"},
		"deadlock": {v1alpha1.CrashSummary{
			Frames: []v1alpha1.CrashFrame{{Function: "runtime.checkdead", Language: "go", Address: "0x41"}},
			Stacks: []v1alpha1.ThreadStack{{State: "chan receive", ThreadIDs: []int64{1}, Frames: []v1alpha1.CrashFrame{goroutine, goroutine, goroutine}}},
		}, "main.wait (main.go:9)"},
	} {
		test.summary.Stacks = append(test.summary.Stacks, v1alpha1.ThreadStack{Frames: []v1alpha1.CrashFrame{main}})
		small := crash.WithoutStacks("SIGSEGV", &test.summary)
		if got, before := text.CrashedIn(small), text.CrashedIn(&test.summary); got != before || got != test.want {
			t.Errorf("%s: %q, before %q, want %q", name, got, before, test.want)
		}
		if len(small.Frames) > 2 || small.Stacks != nil {
			t.Errorf("%s: %d frames, %d stacks", name, len(small.Frames), len(small.Stacks))
		}
	}
	if crash.WithoutStacks("", nil) != nil {
		t.Error("nil has a summary")
	}
}
