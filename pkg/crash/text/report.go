// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/hang"
	"example.io/coredump/pkg/stacktrace"
)

// Report formats the stack traces of a process like the command "thread apply all backtrace"
// of gdb. The crashing thread comes first, or the main thread of a snapshot.
func Report(r *stacktrace.Report) string {
	var b strings.Builder
	h := hang.Find(r.Crash, r)
	if _, sentence := Hang(r, h); sentence != "" {
		fmt.Fprintf(&b, "%s\n\n", sentence)
	}
	snapshot := hang.IsSnapshot(r)
	stacks := slices.Concat(r.Stacks, r.Goroutines)
	first := min(1, len(stacks))
	for i, s := range slices.Concat(stacks[:first], h.Sort(r, stacks[first:])) {
		stack := ThreadStack(r, h, &s)
		title := Threads(&stack)
		if i == 0 && !snapshot {
			title = threads("Crashing thread", &stack)
		}
		fmt.Fprintf(&b, "%s:\n%s\n\n", title, strings.Join(Frames(frames.Convert(s.Frames)), "\n"))
	}
	for _, problem := range Gaps(r.Crash, r) {
		fmt.Fprintf(&b, "Incomplete: %s\n", problem)
	}
	return b.String()
}

// ThreadStack describes the threads of a stack for the API, without their frames.
func ThreadStack(r *stacktrace.Report, h hang.Hang, s *stacktrace.Stack) v1alpha1.ThreadStack {
	return v1alpha1.ThreadStack{
		Count: int32(min(s.Count, math.MaxInt32)), ThreadIDs: s.IDs, Name: commonName(r, s),
		State: s.State, Activity: Activity(r, s), HangRole: h.Role(r, s),
	}
}

// eventLoops name the tasks that no stack shows while they wait.
var eventLoops = []struct {
	role  frames.Role
	tasks string
}{
	{frames.Asyncio, "asyncio tasks"},
	{frames.NodeLoop, "async functions of JavaScript"},
	{frames.Tokio, "Tokio tasks"},
}

// Gaps describes the missing parts of a report. Waiting tasks only matter if the process can hang.
func Gaps(info corefile.CrashInfo, r *stacktrace.Report) []string {
	var tasks []string
	for _, loop := range eventLoops {
		runsLoop := func(s stacktrace.Stack) bool { return frames.Traced(s.Frames).Contains(loop.role) }
		if hang.Interrupted(info) && slices.ContainsFunc(r.Stacks, runsLoop) {
			tasks = append(tasks, loop.tasks+" that wait are not shown, and one of them can hang")
		}
	}
	return slices.Concat(r.Problems, tasks, r.Gaps)
}
