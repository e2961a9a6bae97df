// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
)

// The Go runtime and many C programs end themselves in a signal handler. gdb writes a core before
// the handler runs, so only a core of the kernel contains its frames.
func TestFramesOfSignalHandlersAreRecognized(t *testing.T) {
	c := filepath.Join(t.TempDir(), "handler")
	golang := filepath.Join(t.TempDir(), "panic")
	stacktest.Run(t, "gcc", "-O1", "-g", "testdata/handler.c", "-o", c)
	stacktest.Run(t, "go", "build", "-o", golang, "./testdata/panic.go")
	for _, test := range []struct {
		program []string
		// stack contains functions that must follow each other, and cause the one that is blamed.
		stack, cause string
		fault        bool
	}{
		{[]string{c, "abort"}, "report," + stacktrace.SignalFrame + ",parse,main", "parse", false},
		{[]string{c, "fault"}, "reload," + stacktrace.SignalFrame, "reload", true},
		{[]string{golang}, "runtime.sigtramp," + stacktrace.SignalFrame + ",runtime.raise", "main.convert", false},
	} {
		r := trace(t, kerneltest.Core(t, []string{"GOTRACEBACK=crash"}, test.program...))
		var names []string
		for _, f := range r.Stacks[0].Frames {
			names = append(names, f.Function)
		}
		if got := strings.Join(names, ","); !strings.Contains(got, test.stack) || !slices.Contains(names, "main") && !slices.Contains(names, "main.main") {
			t.Errorf("%v: %s: must contain %s and main", test.program, got, test.stack)
		}
		if got := crash.FormatCause(r, 1); !strings.HasPrefix(got, test.cause+" (") || r.Fault != test.fault {
			t.Errorf("%v: blames %s, fault %t: must blame %s", test.program, got, r.Fault, test.cause)
		}
	}
}
