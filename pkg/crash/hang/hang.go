// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package hang finds the threads that explain why a process did not continue.
package hang

import (
	"slices"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
)

// Hang explains why a process did not continue. It is zero if there is no explanation.
type Hang struct {
	// Deadlock contains the IDs of the threads that wait for each other.
	Deadlock []int64
	// Blocked are the stacks that wait for the same obstacle, the most frequent one first.
	Blocked []*stacktrace.Stack
	// Busy are the threads that run. Alone is true if that is one, and all others certainly wait.
	Busy  []*stacktrace.Stack
	Alone bool
	// Stuck is the thread for which a watchdog has ended the process, or nil.
	Stuck *stacktrace.Stack
	// Waiting is a thread or goroutine that waits for another process, or nil. Network is true if
	// it does so through a socket.
	Waiting *stacktrace.Stack
	Network bool
	// Receivers are the goroutines of the program that receive from channels. Idle workers do the
	// same, and usually share a stack, so the rarest stacks come first.
	Receivers []*stacktrace.Stack
}

func (h Hang) found() bool {
	return len(h.Deadlock)+len(h.Blocked)+len(h.Busy)+len(h.Receivers) > 0 || h.Stuck != nil || h.Waiting != nil
}

// Find returns the most certain explanation. If it is unknown which thread blocks others, it also
// returns those that run.
func Find(info corefile.CrashInfo, r *stacktrace.Report) Hang {
	h := Hang{Deadlock: r.Deadlock}
	if !h.found() && Interrupted(info) {
		if h.Blocked = blocked(r); len(h.Blocked) == 0 || h.Blocked[0].Wait.Owner == 0 {
			h.Busy, h.Alone = busy(r)
		}
	}
	if s := Watched(r); !h.found() && s != nil && frames.Traced(r.Stacks[0].Frames).Contains(frames.Watchdog) {
		h.Stuck = s
	}
	if !h.found() && IsSnapshot(r) {
		h.Waiting, h.Network = waiting(r)
		h.Receivers = selectStacks(r.Goroutines, receives)
		slices.SortStableFunc(h.Receivers, func(a, b *stacktrace.Stack) int { return a.Count - b.Count })
	}
	return h
}

// Interrupted reports whether the core was requested from outside, as for a process that hangs.
// Reports of release 3dd5ff1 have neither threads nor a signal in info.
func Interrupted(info corefile.CrashInfo) bool {
	return info.Continued() || info.Foreign
}

// IsSnapshot reports whether the process continued; see corefile.CrashInfo.
func IsSnapshot(r *stacktrace.Report) bool { return r.Crash.Continued() }

// StackOf returns the stack of a thread, or nil.
func StackOf(r *stacktrace.Report, tid int64) *stacktrace.Stack {
	i := slices.IndexFunc(r.Stacks, func(s stacktrace.Stack) bool { return slices.Contains(s.IDs, tid) })
	if i < 0 {
		return nil
	}
	return &r.Stacks[i]
}

func selectStacks(all []stacktrace.Stack, selected func(*stacktrace.Stack) bool) (stacks []*stacktrace.Stack) {
	for i := range all {
		if selected(&all[i]) {
			stacks = append(stacks, &all[i])
		}
	}
	return stacks
}

func receives(s *stacktrace.Stack) bool { return s.State == "chan receive" && InProgram(s) }

// InProgram reports whether a stack contains a function of the program.
func InProgram(s *stacktrace.Stack) bool { return cause.IndexOwn(frames.Traced(s.Frames)) >= 0 }
