// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hang

import (
	"slices"

	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
)

// answers are the values of stacktrace.Wait.For with which a thread depends on another process.
// Timers, signals and events are missing, because each idle program waits for them.
var answers = []string{
	stacktrace.WaitData, stacktrace.WaitSpace, stacktrace.WaitChild, stacktrace.WaitFileLock, stacktrace.WaitSemaphore,
	stacktrace.WaitMessage,
}

// waiting returns the first stack in which a function of the program waits for the network, or else
// the main thread if it waits for another process. It returns nil if there is neither.
func waiting(r *stacktrace.Report) (s *stacktrace.Stack, network bool) {
	if all := selectStacks(slices.Concat(r.Stacks, r.Goroutines), waitsForNetwork); len(all) > 0 {
		return all[0], true
	}
	if len(r.Stacks) == 0 || len(r.Goroutines) > 0 { // in Go, the main thread has no meaning
		return nil, false
	}
	if slices.Contains(answers, r.Stacks[0].Wait.For) && calledByProgram(&r.Stacks[0]) != nil {
		return &r.Stacks[0], false
	}
	return nil, false
}

func waitsForNetwork(s *stacktrace.Stack) bool {
	if s.Wait.For == "" && s.State != "IO wait" && s.State != "select" {
		return false
	}
	called := calledByProgram(s)
	return called.Contains(frames.Network) && !called.Contains(frames.Accepting)
}

// calledByProgram returns the frames up to the innermost function of the user. It returns nil if
// that has no name, or if only libraries run, as in a thread that keeps a connection alive.
func calledByProgram(s *stacktrace.Stack) frames.Stack {
	stack := frames.Traced(s.Frames)
	i := cause.IndexUser(stack)
	if i < 0 && !stack.Contains(frames.Script|frames.Packaged) {
		i = cause.IndexOwn(stack)
	}
	if i < 0 || !stack[i].Is(frames.Named) {
		return nil
	}
	return stack[:i+1]
}
