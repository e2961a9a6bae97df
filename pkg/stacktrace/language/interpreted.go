// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package language

import (
	"slices"

	"example.io/coredump/pkg/stacktrace"
)

// Interpreted implements Runtime.Merge for an interpreter that keeps its own list of calls. It
// returns the native calls of the innermost interpreted function, then the interpreted functions.
// It omits the other native calls, which belong to the interpreter. evaluates reports whether a
// native function is the loop of the interpreter.
func Interpreted(stack []Call, functions []stacktrace.Frame, evaluates func(stacktrace.Frame) bool) []Call {
	if len(functions) == 0 {
		return stack
	}
	for i, c := range stack {
		end := slices.IndexFunc(c.Functions, evaluates)
		if end < 0 {
			continue
		}
		for end > 0 && c.Functions[end-1].Inlined {
			end--
		}
		stack[i].Functions = slices.Concat(c.Functions[:end], functions)
		return stack[:i+1]
	}
	return append(stack, Call{Functions: functions})
}
