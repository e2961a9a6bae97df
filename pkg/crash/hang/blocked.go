// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hang

import (
	"cmp"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// locks are the values of stacktrace.Wait.For that a thread can hold for too long.
var locks = []string{
	stacktrace.WaitMutex, stacktrace.WaitRWLock, stacktrace.WaitPythonLock, stacktrace.WaitPythonRLock, stacktrace.WaitMonitor,
}

// These are the states that idle goroutines rarely have; see waitReasonStrings in
// runtime/runtime2.go of Go.
const (
	Send       = "chan send"
	SendNil    = "chan send (nil chan)"
	ReceiveNil = "chan receive (nil chan)"
)

// obstacle is what blocks threads or goroutines. It is zero if they run, or wait like idle ones.
type obstacle struct {
	kind  string
	owner int64
	// own is true if the thread holds the lock itself.
	own bool
}

func obstacleOf(s *stacktrace.Stack) obstacle {
	switch {
	case slices.Contains(locks, s.Wait.For):
		return obstacle{s.Wait.For, s.Wait.Owner, slices.Contains(s.IDs, s.Wait.Owner)}
	case strings.HasPrefix(s.State, "sync.Mutex."), strings.HasPrefix(s.State, "sync.RWMutex."),
		s.State == Send, s.State == SendNil, s.State == ReceiveNil:
		return obstacle{kind: s.State}
	}
	return obstacle{}
}

func isBlocked(s *stacktrace.Stack) bool { return obstacleOf(s) != obstacle{} }

// blocked returns the stacks with the obstacle of most threads or goroutines. Locks with a known
// owner take precedence.
func blocked(r *stacktrace.Report) []*stacktrace.Stack {
	waiting := selectStacks(slices.Concat(r.Stacks, r.Goroutines), isBlocked)
	if len(waiting) == 0 {
		return nil
	}
	counts := map[obstacle]int{}
	for _, s := range waiting {
		counts[obstacleOf(s)] += s.Count
	}
	most := slices.MaxFunc(waiting, func(a, b *stacktrace.Stack) int {
		return cmp.Or(cmp.Compare(min(a.Wait.Owner, 1), min(b.Wait.Owner, 1)),
			cmp.Compare(counts[obstacleOf(a)], counts[obstacleOf(b)]))
	})
	waiting = slices.DeleteFunc(waiting, func(s *stacktrace.Stack) bool { return obstacleOf(s) != obstacleOf(most) })
	slices.SortStableFunc(waiting, func(a, b *stacktrace.Stack) int { return b.Count - a.Count })
	return waiting
}

// busy returns the only thread that runs if all others certainly wait, or else those that run,
// except for the runtime of Go. One moment does not show whether they are in a loop.
func busy(r *stacktrace.Report) (running []*stacktrace.Stack, alone bool) {
	awake := selectStacks(r.Stacks, func(s *stacktrace.Stack) bool { return s.Wait.For == "" })
	if len(awake) == 1 && awake[0].Wait.Running && len(awake[0].IDs) == 1 {
		return awake, true
	}
	return slices.DeleteFunc(awake, func(s *stacktrace.Stack) bool {
		inRuntime := len(r.Goroutines) > 0 && !InProgram(s)
		return !s.Wait.Running || inRuntime
	}), false
}
