// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

const (
	// maxBuckets and maxCalls limit the buckets of a profile, and the different calls in them.
	maxBuckets, maxCalls = 1 << 18, 1 << 15
	// maxHeapFunctions limits the functions of the result, and maxHeap each size in bytes.
	maxHeapFunctions, maxHeap = 5, 1 << 44
)

// ReadHeap returns the heap profile of a process, or nil if it is no Go program. The process can
// run meanwhile, because the runtime never changes or removes the stacks in the profile. ReadHeap
// returns an error unless it has read all of them. The texts of the result are printable.
func ReadHeap(process *stacktrace.Process) (*stacktrace.Heap, error) {
	for _, m := range process.Modules {
		p, err := open(m)
		if err != nil {
			return nil, err
		}
		if p == nil {
			continue
		}
		heap, err := p.heap(&stacktrace.Reader{Memory: process.Memory, Budget: maxRead})
		if err != nil {
			return nil, fmt.Errorf("read heap profile: %w", err)
		}
		heap.Language = stacktrace.Go
		heap.Limit = memoryLimit(process.StartStrings())
		return heap, nil
	}
	return nil, nil
}

func (p *program) heap(memory *stacktrace.Reader) (*stacktrace.Heap, error) {
	rate, err := p.sampleRate(memory)
	if err != nil {
		return nil, err
	}
	if rate <= 0 {
		return &stacktrace.Heap{Disabled: true}, nil
	}
	at := p.firstBucket(memory)
	if at == 0 {
		return nil, errors.New("runtime.mbuckets was not found")
	}
	return p.addBuckets(memory, at, rate)
}

// addBuckets returns the profile with the list of buckets at an address.
func (p *program) addBuckets(memory *stacktrace.Reader, at uint64, rate int64) (*stacktrace.Heap, error) {
	all := allocators{p, regexp.MustCompile(stacktrace.GoLibrary), map[uint64]call{}, map[string]*allocator{}}
	for n := 0; at != 0; n++ {
		b := p.bucket(memory, at)
		if !b.valid {
			return nil, errors.New("it is damaged or not in memory, or the process has ended")
		}
		if all.add(&b, b.weight(rate)); n == maxBuckets || len(all.calls) > maxCalls || p.file.Budget < 0 {
			return nil, errors.New("it is too large")
		}
		at = b.next
	}
	heap := &stacktrace.Heap{}
	for _, name := range slices.Sorted(maps.Keys(all.byName)) {
		f := all.byName[name].HeapFunction
		if f.Bytes = all.byName[name].inUse(); f.Bytes > 0 {
			heap.Bytes += f.Bytes
			heap.Functions = append(heap.Functions, f)
		}
	}
	slices.SortStableFunc(heap.Functions, func(a, b stacktrace.HeapFunction) int { return cmp.Compare(b.Bytes, a.Bytes) })
	heap.Functions = heap.Functions[:min(len(heap.Functions), maxHeapFunctions)]
	return heap, nil
}

// allocators adds up the buckets by function.
type allocators struct {
	program *program
	library *regexp.Regexp
	calls   map[uint64]call // by return address
	byName  map[string]*allocator
}

// call is a line of a function.
type call struct {
	*allocator
	line int
}

// allocator is a function with the bytes of its buckets.
type allocator struct {
	stacktrace.HeapFunction
	inLibrary         bool
	published, recent counts
	// largest is the size of the bucket to which Line belongs.
	largest float64
}

// add adds a bucket to its innermost function outside the standard library. Without one, that is
// the outermost function, which shows the purpose of the goroutine.
func (all *allocators) add(b *bucket, weight float64) {
	var c call
	for _, pc := range b.stack {
		if next := all.call(pc); next.Function != "runtime.goexit" {
			c = next
		}
		if c.allocator != nil && !c.inLibrary {
			break
		}
	}
	if c.allocator == nil {
		c = all.call(0)
	}
	c.published.add(b.published, weight)
	c.recent.add(b.recent, weight)
	if size := weight * (b.published.allocated - b.published.freed); size > c.largest || c.Line == 0 {
		c.largest = size
		c.Line = c.line
	}
}

// call returns the call with a return address. Inlined calls have addresses of their own.
func (all *allocators) call(pc uint64) call {
	if c, known := all.calls[pc]; known {
		return c
	}
	f := append(all.program.lookup(pc-1-all.program.bias), stacktrace.Frame{Function: "runtime.unknown"})[0]
	name := safetext.Line(f.Function, stacktrace.MaxText)
	if all.byName[name] == nil {
		all.byName[name] = &allocator{
			HeapFunction: stacktrace.HeapFunction{Function: name, File: safetext.Tail(f.File, stacktrace.MaxText)},
			inLibrary:    all.library.MatchString(name),
		}
	}
	all.calls[pc] = call{all.byName[name], f.Line}
	return all.calls[pc]
}

// inUse estimates the bytes that the function holds now. The published numbers, which pprof shows,
// are up to two collections old, so they can lack three quarters of a leak. The recent ones contain
// garbage. They count with the share of the function's earlier allocations that is still in use.
func (a *allocator) inUse() int64 {
	held := a.published.allocated - a.published.freed
	share := 1.0
	if a.published.allocated > 0 {
		share = held / a.published.allocated
	}
	return int64(min(max(held+min(share*a.recent.allocated, a.recent.allocated-a.recent.freed), 0), maxHeap))
}
