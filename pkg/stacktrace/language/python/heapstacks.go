// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import (
	"path"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

const (
	// stackWork limits the work for the stacks, to a sixteenth of that for the variables.
	stackWork = 2_000_000
	// maxStackBytes limits the stacks of a result, which must fit into a message of corepipe.
	// frameBytes is the size of a frame without its texts.
	maxStackBytes, frameBytes = 32 << 10, 64
)

// busyStacks returns the different stacks of the threads that do not wait for work. The process can
// run meanwhile.
func busyStacks(memory stacktrace.Memory, symbols map[string]uint64) (all [][]stacktrace.Frame) {
	g := newGraph(memory, symbols, limits{work: stackWork, nodes: 1})
	if g == nil {
		return nil
	}
	left := maxStackBytes
	for state := g.word(g.interpreter + g.threads); state != 0 && g.work > 0; state = g.word(state + g.nextThread) {
		stack := g.stableStack(state)
		if len(stack) == 0 || waitsForWork(stack[0]) {
			continue
		}
		size := 0
		for i := range stack {
			f := &stack[i]
			f.Function = safetext.Line(f.Function, stacktrace.MaxText)
			f.File = safetext.Tail(f.File, stacktrace.MaxText)
			size += frameBytes + len(f.Function) + len(f.File)
		}
		known := slices.ContainsFunc(all, func(other []stacktrace.Frame) bool { return slices.Equal(other, stack) })
		if !known && size <= left {
			left -= size
			all = append(all, stack)
		}
	}
	return all
}

// stableStack reads the stack of a thread twice, and returns the outer calls on which both readings
// agree. It ends before a frame that has no code object or no line.
func (g *graph) stableStack(state uint64) (stack []stacktrace.Frame) {
	first := g.stack(state)
	codes := map[uint64]uint64{}
	for _, at := range first {
		codes[at] = g.word(at+g.code) &^ tag
	}
	second := g.stack(state)
	for n := 1; n <= min(len(first), len(second)); n++ {
		at := second[len(second)-n]
		code := g.word(at+g.code) &^ tag
		if at != first[len(first)-n] || code != codes[at] || !g.is(code, codeKind) {
			break
		}
		f := g.frame(at)
		if f.Function == "" || f.Line == 0 {
			break
		}
		stack = append(stack, f)
	}
	slices.Reverse(stack)
	return stack
}

// waitsForWork reports whether a function is a wait of the standard library.
func waitsForWork(f stacktrace.Frame) bool {
	method := f.Function[strings.LastIndexByte(f.Function, '.')+1:] // since Python 3.11, it follows its class
	return slices.Contains([]string{
		"threading.py wait", "threading.py join", "threading.py _wait_for_tstate_lock", "threading.py _shutdown",
		"selectors.py select", "socket.py accept", "thread.py _worker",
	}, path.Base(f.File)+" "+method)
}
