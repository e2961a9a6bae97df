// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

// Release 0.12.0 gave such a frame the first line of its function.
func TestFrameAfterATailCallHasNoLineAndKeepsItsGroup(t *testing.T) {
	const head = "#include <stdlib.h>\nchar *volatile body; volatile int sent;\n"
	const body = "{\n\tsent++;\n\tbody = (char *)8;\n\tfree(body);\n}"
	for name, test := range map[string]struct{ source, want string }{
		"function.c": {
			head + "__attribute__((noinline)) void flush(void) " + body + "\nint main(void) { flush(); return sent; }",
			"called from flush (function.c)",
		},
		"lambda.cc": {
			head + "int main() { auto flush = []() __attribute__((noipa)) " + body + ";\nflush(); return sent; }",
			"called from operator() (lambda.cc)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			core, _ := stacktest.Crash(t, stacktest.Compile(t, name, test.source, "-g", "-O2"))
			r := trace(t, core)
			now := crash.Summary(r.Crash, r)
			frames := r.Stacks[0].Frames
			i := slices.IndexFunc(frames, func(f stacktrace.Frame) bool { return strings.HasSuffix(f.File, name) })
			if i < 0 || frames[i].Line != 0 || frames[i+1].Line != 8 || !strings.Contains(now.Text, test.want) {
				t.Fatalf("the title is %q, want a line only for the caller, and %q", now.Text, test.want)
			}
			frames[i].Line = 3
			group := func(s *v1alpha1.CrashSummary) string {
				return crash.GroupSignature(&v1alpha1.PodCrash{Status: v1alpha1.PodCrashStatus{Summary: s}})
			}
			if got, want := group(now), group(crash.Summary(r.Crash, r)); got != want {
				t.Errorf("the group is %q, want %q as with the line", got, want)
			}
		})
	}
}
