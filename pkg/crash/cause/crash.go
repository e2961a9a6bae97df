// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package cause finds the kind of the error of a crash, and the function that caused it. It knows
// functions, files and libraries only by the roles of package frames.
package cause

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/frames"
)

// MainGoroutine is the ID of the goroutine that runs main.main.
const MainGoroutine = 1

// Crash is a summary as one rule sees it.
type Crash struct {
	*v1alpha1.CrashSummary
	Rule frames.Rule
	// Stack contains the classified frames of the summary.
	Stack frames.Stack
}

// ByRule classifies the crashing thread of a summary, which must not be nil.
func ByRule(rule frames.Rule, s *v1alpha1.CrashSummary) Crash {
	return Crash{s, rule, rule.Classify(s.Frames)}
}

// Of is like ByRule, for the current rule.
func Of(s *v1alpha1.CrashSummary) Crash { return ByRule(frames.Current, s) }

// Blame divides the stack that Crashed returns.
func (c Crash) Blame() Blame { return Find(c.Crashed(), EndedItself(c.CrashSummary)) }

// Crashed returns the stack that shows the cause of the crash. That is the stack of the crashing
// thread, or that of the main goroutine if the thread has found a deadlock of a Go program.
func (c Crash) Crashed() frames.Stack {
	isMain := func(s v1alpha1.ThreadStack) bool { return s.State != "" && slices.Contains(s.ThreadIDs, MainGoroutine) }
	if i := slices.IndexFunc(c.Stacks, isMain); i >= 0 && c.Stack.Contains(frames.GoDeadlock) {
		return c.Rule.Classify(c.Stacks[i].Frames)
	}
	return c.Stack
}

// Faulty returns the frames that begin with the function in which the error happened. The cause of
// a stack overflow is the recursion, not the function that has used the last bytes.
func (c Crash) Faulty() frames.Stack {
	cause := c.Blame().Cause()
	cycle := c.Recursion(cause)
	if len(cycle) == 0 {
		return cause
	}
	// All functions of the recursion are causes. One with a named caller shows more of it.
	best := slices.IndexFunc(cycle, func(i int) bool {
		hasNamedCaller := i+1 < len(cause) && cause[i+1].Is(frames.Named)
		return cause[i].Is(frames.Script) || hasNamedCaller
	})
	return cause[cycle[max(0, best)]:]
}

// Split returns the functions that only reported the error, and the result of Faulty.
func (c Crash) Split() (reporting, cause frames.Stack) {
	cause = c.Faulty()
	if i := len(c.Stack) - len(cause); len(cause) > 0 && i >= 0 && c.Stack[i] == cause[0] {
		return c.Stack[:i], cause
	}
	return c.Stack, cause
}

// InAnyThread reports whether a signal from outside has ended a runtime that moves its tasks
// between threads, as that of Go does. The kernel chooses the thread, and the runtime its task.
//
// Without names, such a runtime shows itself by passing the signal on: most threads then run the
// same handler of the program.
func (c Crash) InAnyThread(p *v1alpha1.Process) bool {
	if c.Kind(p.SignalName) != v1alpha1.ErrorSignal || c.Code == SentByTkill {
		return false
	}
	if c.Stack.Contains(frames.Go) {
		return true
	}
	i := c.Stack.Index(frames.Signal) - 1
	if i < 0 || c.Stack[i].Is(frames.Named) || c.Stack[i].Module != p.Executable {
		return false
	}
	isHandler := func(f v1alpha1.CrashFrame) bool {
		return f.Function == "" && f.Module == p.Executable && f.Offset == c.Stack[i].Offset
	}
	var handling int32
	for _, t := range c.Stacks {
		if slices.ContainsFunc(t.Frames, isHandler) {
			handling += t.Count
		}
	}
	return 2*handling > c.Threads
}
