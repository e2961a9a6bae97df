// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"math/rand/v2"

	"example.io/coredump/pkg/stacktrace"
)

const (
	// maxSampled limits the goroutines of which waiting reads the stack, and maxWalked their calls.
	maxSampled, maxWalked = 2 << 10, 128
	// minSampled is the number of sampled goroutines that a function of the result needs.
	minSampled = 64
	// maxStack is the default limit of the stack of a goroutine, rounded up; see debug.SetMaxStack.
	maxStack = 1 << 30
)

// waiting returns the functions in which many goroutines wait, with the bytes of their stacks. The
// process can run meanwhile. Of many goroutines, it reads a random sample.
func (p *program) waiting(memory stacktrace.Memory) []stacktrace.HeapFunction {
	r := &reader{layout: p.layout, Memory: memory, Budget: maxRead, machine: machines[p.machine]}
	list, count := r.findGoroutines(p.bss.start+p.bias, p.bss.end+p.bias)
	all := newAllocators(p)
	step := count/maxSampled + 1
	for i := uint64(0); i+step <= count && !all.full(); i += step {
		stack, size := r.parkedStack(r.Word(list + 8*(i+rand.Uint64N(step)))) //nolint:gosec // it is only a sample
		if len(stack) == 0 || all.at(stack[len(stack)-1])[0].Function != "runtime.goexit" {
			continue
		}
		c := all.owner(stack)
		c.Count += int64(step)
		c.Bytes = min(c.Bytes+int64(step*size), maxHeap)
		c.noteSite(float64(rand.Uint64N(maxStack))) //nolint:gosec // so a frequent line is the likely one
	}
	functions, _ := all.largest(func(a *allocator) int64 {
		if a.Count < minSampled*int64(step) {
			return 0
		}
		return a.Bytes
	})
	return functions
}

// parkedStack returns the return addresses of a runtime.g, and the size of its stack. It returns
// none if the goroutine runs, or has run during the call, or if a frame is outside of its stack.
func (r *reader) parkedStack(g uint64) (stack []uint64, size uint64) {
	const header = sched + 64 // it begins with the bounds of the stack, and includes runtime.gobuf
	before := r.Bytes(g, header)
	if _, parked := r.goroutine(g); !parked {
		return nil, 0
	}
	low := r.Word(g)
	high := r.Word(g + 8)
	size = high - low
	stack = []uint64{r.Word(g + sched + schedPC)}
	for frame := r.Word(g + sched + r.bp); frame != 0; frame = r.Word(frame) {
		if frame <= low || frame >= high || len(stack) == maxWalked {
			return nil, 0
		}
		stack = append(stack, r.Word(frame+8))
		low = frame
	}
	if size > maxStack || string(before) != string(r.Bytes(g, header)) {
		return nil, 0
	}
	return stack, size
}
