// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import (
	"cmp"
	"fmt"
	"math"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

// limits bound the CPU time and the memory of a search. They count work, not time, so that a busy
// node gets the same answer as an idle one.
type limits struct {
	// work is in units of one read of a cached word.
	work int
	// nodes also determines the limits of the other lists of a graph.
	nodes int
}

// heapLimits allow about 0.7 s of CPU time and 64 MiB.
var heapLimits = limits{work: 32_000_000, nodes: 400_000}

const (
	// These are the costs of reading a page, of following a pointer, and of adding and estimating a
	// node.
	pageWork, pointerWork, nodeWork, estimateWork = 400, 10, 30, 3
	// The first round of a search reads firstSample entries of each large collection. Each further
	// one reads sampleGrowth times as many.
	firstSample, sampleGrowth = 8, 4
)

// ReadHeap returns the variables that hold the memory of a process, and the stacks of its busy
// threads. symbols are those of Language, and used is the resident anonymous memory in bytes. The
// process can run meanwhile. If it ends, ReadHeap returns only the stacks, or an error without any.
// The texts of the result are printable.
//
// The search has four parts:
//
//   - heapwalk.go follows pointers from modules and frames, and records them in a graph.
//   - heapestimate.go concludes the sizes from samples.
//   - heapholders.go chooses the variables.
//   - heapnames.go names them.
func ReadHeap(p *stacktrace.Process, symbols map[string]uint64, used int64) (*stacktrace.Heap, error) {
	stacks := busyStacks(p.Memory, symbols)
	heap, err := readHeap(p.Memory, symbols, used, heapLimits)
	if err != nil && stacks == nil {
		return nil, err
	}
	heap = cmp.Or(heap, &stacktrace.Heap{Language: stacktrace.Python})
	heap.Stacks = stacks
	return heap, nil
}

func readHeap(memory stacktrace.Memory, symbols map[string]uint64, used int64, l limits) (*stacktrace.Heap, error) {
	heap := &stacktrace.Heap{Language: stacktrace.Python}
	if g := newGraph(memory, symbols, l); g != nil {
		heap.Python = g.variables(used)
	}
	// A process that has ended looks like one without variables.
	if err := memory.ReadMemory(make([]byte, 8), symbols["_PyRuntime"]); err != nil {
		return nil, fmt.Errorf("read variables of Python: %w", err)
	}
	safetext.Fields(heap, stacktrace.MaxText)
	return heap, nil
}

// variables finds the variables and names them.
func (g *graph) variables(used int64) *stacktrace.PythonHeap {
	work := g.work
	found := g.search(used)
	result := &stacktrace.PythonHeap{ProcessBytes: used, Incomplete: g.exhausted()}
	// The process can move a collection during a search, but hardly during two.
	if found == nil && !g.exhausted() && g.work > work/2 {
		g.reset()
		found = g.search(used)
		result.Incomplete = g.exhausted()
	}
	g.work = max(g.work, work/4)
	g.Budget = maxRead
	left := used
	for i, h := range found {
		if i > 0 && int64(h.bytes) > left {
			break
		}
		v := g.describe(h.node)
		v.Bytes = min(int64(h.bytes), left)
		left -= v.Bytes
		result.Variables = append(result.Variables, v)
	}
	return result
}

// search reads larger samples until two rounds agree, nothing is left, or it reaches a limit. So
// its time depends on the size of the program, but hardly on that of the leak.
func (g *graph) search(used int64) (found []holder) {
	g.addRoots()
	for size := uint64(firstSample); ; size *= sampleGrowth {
		complete := g.walk(size)
		if g.exhausted() && found != nil {
			return found // a part of a round is less accurate than the one before
		}
		previous := found
		found = g.holders(float32(used))
		if complete || g.exhausted() || agree(previous, found) {
			return found
		}
	}
}

// agree reports whether two rounds have found the same largest variable, with about the same size.
func agree(a, b []holder) bool {
	return a != nil && b != nil && a[0].node == b[0].node && math.Abs(float64(a[0].bytes/b[0].bytes)-1) < 0.1
}
