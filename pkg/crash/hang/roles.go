// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hang

import (
	"cmp"
	"math"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace"
)

// roles are the parts of threads in a hang, in the order in which their stacks are shown.
var roles = []v1alpha1.HangRole{
	v1alpha1.HangDeadlocked, v1alpha1.HangBlocking, v1alpha1.HangBlocked, v1alpha1.HangBusy, "",
}

// Role returns the part of the threads or goroutines of a stack in the hang, or "".
func (h Hang) Role(r *stacktrace.Report, s *stacktrace.Stack) v1alpha1.HangRole {
	has := func(tid int64) bool { return s.State == "" && slices.Contains(s.IDs, tid) } // goroutines have other IDs
	waitsForIt := func(other stacktrace.Stack) bool {
		return has(other.Wait.Owner) && slices.Contains(locks, other.Wait.For)
	}
	switch {
	case !h.found():
		return ""
	case slices.ContainsFunc(r.Deadlock, has):
		return v1alpha1.HangDeadlocked
	case h.Stuck != nil && slices.ContainsFunc(h.Stuck.IDs, has) && s.Wait.Running:
		return v1alpha1.HangBusy
	case isBlocked(s), h.Stuck != nil && slices.ContainsFunc(h.Stuck.IDs, has):
		return v1alpha1.HangBlocked
	case h.Waiting != nil && h.Waiting.State == s.State && slices.Equal(h.Waiting.IDs, s.IDs):
		return v1alpha1.HangBlocked
	case s.State == "" && slices.ContainsFunc(r.Stacks, waitsForIt):
		return v1alpha1.HangBlocking
	case slices.ContainsFunc(h.Busy, func(b *stacktrace.Stack) bool { return slices.ContainsFunc(b.IDs, has) }):
		return v1alpha1.HangBusy
	}
	return ""
}

// Sort returns stacks with those of the hang first. In a snapshot, the goroutines that receive from
// channels follow, in the order of Receivers.
func (h Hang) Sort(r *stacktrace.Report, stacks []stacktrace.Stack) []stacktrace.Stack {
	type ranked struct {
		stack       stacktrace.Stack
		role, count int
	}
	all := make([]ranked, len(stacks))
	for i, s := range stacks {
		all[i] = ranked{s, slices.Index(roles, h.Role(r, &s)), math.MaxInt}
		if IsSnapshot(r) && receives(&s) {
			all[i].count = s.Count
		}
	}
	slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Or(a.role-b.role, cmp.Compare(a.count, b.count)) })
	sorted := make([]stacktrace.Stack, len(all))
	for i := range all {
		sorted[i] = all[i].stack
	}
	return sorted
}
