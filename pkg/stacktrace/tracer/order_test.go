// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"path/filepath"
	"slices"
	"testing"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

func compileThreads(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "threads")
	stacktest.Run(t, "gcc", "-g", "-pthread", "-o", program, "testdata/threads.c")
	return program
}

func TestThreadsAreInOrderOfCreationIfTheirIDsWrapAround(t *testing.T) {
	required.Root(t, "needs root to create a PID namespace")
	required.Programs(t, "unshare")
	// The last two of the ten threads get IDs below that of the process.
	const script = `read max </proc/sys/kernel/pid_max; echo $((max - 9)) >/proc/sys/kernel/ns_last_pid; "$0" 9 5 0; true`
	r := trace(t, kerneltest.Core(t, nil, "unshare", "--pid", "--fork", "bash", "-c", script, compileThreads(t)))
	if !slices.ContainsFunc(r.Stacks, func(s stacktrace.Stack) bool { return s.IDs[0] < r.Crash.PID }) {
		t.Fatalf("the IDs of the threads of process %d have not wrapped around", r.Crash.PID)
	}
	if s := crash.Summary(r.Crash, r); s.Thread != 6 || s.Threads != 10 {
		t.Errorf("thread %d of %d crashed, want thread 6 of 10", s.Thread, s.Threads)
	}
	var created []int
	for _, s := range r.Stacks[1:] {
		isOther := func(f stacktrace.Frame) bool { return f.Function != "even" && f.Function != "odd" }
		created = append(created, len(slices.DeleteFunc(s.Frames, isOther)))
	}
	if want := []int{0, 1, 2, 3, 4, 6, 7, 8, 9}; !slices.Equal(created, want) {
		t.Errorf("the other stacks are those of the threads %v, want %v", created, want)
	}
}
