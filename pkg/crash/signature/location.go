// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package signature

import (
	"slices"
	"strconv"

	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/hang"
	"example.io/coredump/pkg/stacktrace"
)

// Location returns 16 hex digits for the calls that led to a crash. Further dumps of the same
// location are not kept, so it must not be equal for different bugs. It therefore covers the signal
// and the instruction of each call since the start of the thread. It is "" if some of them are
// unknown, and if the heap of Java is full: any method can be the next one to allocate an object.
// It is also "" for snapshots, in which the first thread usually only waits for the others. After
// an abort in another thread, it also covers where the main thread waits.
func Location(r *stacktrace.Report) string {
	if hang.IsSnapshot(r) || !r.Complete || len(r.Problems) > 0 || len(r.Stacks) == 0 {
		return ""
	}
	stack := frames.Traced(r.Stacks[0].Frames)
	if !inProgram(stack) || cause.JavaHeapFull(stack) {
		return ""
	}
	parts := []string{strconv.Itoa(int(r.Crash.Signal))}
	for _, f := range r.Stacks[0].Frames {
		if unknown := f.Function == "" && f.Module == ""; f.Omitted > 0 || unknown {
			return ""
		}
		parts = append(parts, f.Function, f.File, strconv.Itoa(f.Line), f.Module, f.BuildID, frames.Address(f.Offset))
	}
	return digest(append(parts, hangLocation(r, stack)...))
}

// inProgram reports whether a stack shows what the program did. The functions of an interpreter and
// of the Go runtime alone do not: for example, each deadlock of a Go program ends in the same ones.
// Neither does any thread that handles a signal in Go: if a user ends a Go program that hangs, the
// runtime crashes in an arbitrary thread.
func inProgram(stack frames.Stack) bool {
	switch {
	case stack.Contains(frames.GoSignalHandler):
		return false
	case stack.Contains(frames.Interpreter | frames.Evaluator):
		return stack.Contains(frames.Script)
	}
	return slices.ContainsFunc(stack, func(f frames.Frame) bool { return !f.Is(frames.GoRuntime | frames.Signal) })
}

// hangLocation is like hung, for Location. Any thread that aborts can be a watchdog, so it covers
// the main thread whenever that waits. One that runs is at another place in each crash.
func hangLocation(r *stacktrace.Report, crashed frames.Stack) []string {
	s := hang.Watched(r)
	if s == nil {
		return nil
	}
	if s.Wait.Running && !crashed.Contains(frames.Watchdog) {
		return nil
	}
	isMain := func(f frames.Frame) bool { return f.Is(frames.Main) }
	return slices.DeleteFunc(hang.Calls(frames.Traced(s.Frames)), isMain).CallNames()
}
