// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"errors"
	"fmt"

	"example.io/coredump/pkg/stacktrace"
)

const (
	// maxBuckets and maxCalls limit the buckets of a profile, and the different calls in them.
	maxBuckets, maxCalls = 1 << 18, 1 << 15
	// maxHeapFunctions limits the functions of the result, and maxHeap each size in bytes.
	maxHeapFunctions, maxHeap = 5, 1 << 44
)

// ReadHeap returns the heap profile of a process, or nil if it is no Go program. The process can
// run meanwhile, because the runtime never changes or removes the stacks in the profile. ReadHeap
// returns an error unless it has read all of them. For an unsupported version of Go, the result
// only names that version. The texts of the result are printable.
func ReadHeap(process *stacktrace.Process) (*stacktrace.Heap, error) {
	for _, m := range process.Modules {
		p, err := open(m)
		if version, ok := errors.AsType[VersionError](err); ok {
			return &stacktrace.Heap{Language: stacktrace.Other, UnsupportedRuntime: version.runtime()}, nil
		}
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
		heap.Goroutines = p.waiting(process.Memory)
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
	all := newAllocators(p)
	for n := 0; at != 0; n++ {
		b := p.bucket(memory, at)
		if !b.valid {
			return nil, errors.New("it is damaged or not in memory, or the process has ended")
		}
		if all.add(&b, b.weight(rate)); n == maxBuckets || all.full() {
			return nil, errors.New("it is too large")
		}
		at = b.next
	}
	heap := &stacktrace.Heap{}
	heap.Functions, heap.Bytes = all.largest((*allocator).inUse)
	return heap, nil
}

// add adds a bucket to the owner of its stack.
func (all *allocators) add(b *bucket, weight float64) {
	c := all.owner(b.stack)
	c.published.add(b.published, weight)
	c.recent.add(b.recent, weight)
	c.noteSite(weight * (b.published.allocated - b.published.freed))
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
