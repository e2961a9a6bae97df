// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cause

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/frames"
)

// minRepeats is the number of calls that show a recursion on a stack without omitted frames.
const minRepeats = 3

// Recursion returns the indexes of the frames that overflow the stack, or nil for other errors. Any
// function of the recursion, and any that they call, can use the last bytes of the stack, so the
// innermost frames differ between crashes. If some of the functions are scripts, or else have
// names, it returns only those.
func (c Crash) Recursion(stack frames.Stack) (cycle []int) {
	logged := IsExit(c.CrashSummary) && overflowError.MatchString(c.Code)
	if c.Kind("SIGSEGV") != v1alpha1.ErrorStackOverflow && !logged {
		return nil
	}
	inner, repeats := len(stack), minRepeats
	if gap := slices.IndexFunc(stack, func(f frames.Frame) bool { return f.Omitted > 0 }); gap >= 0 {
		inner = gap + 1
		repeats = 2
	}
	calls := map[string][]int{}
	for i, call := range stack.CallNames() {
		calls[call] = append(calls[call], i)
	}
	for _, at := range calls {
		if len(at) >= repeats && at[0] < inner && at[len(at)-1] >= inner/2 {
			cycle = append(cycle, at[0])
		}
	}
	slices.Sort(cycle)
	for _, better := range []func(i int) bool{
		func(i int) bool { return stack[i].Is(frames.Script) },
		func(i int) bool { return stack[i].Is(frames.Named) },
		func(i int) bool { return hasOwnSource(stack[i], false) || isOwn(stack[i], false) },
	} {
		if slices.ContainsFunc(cycle, better) {
			cycle = slices.DeleteFunc(cycle, func(i int) bool { return !better(i) })
		}
	}
	return cycle
}
