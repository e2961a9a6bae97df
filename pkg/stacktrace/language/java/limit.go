// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package java

import (
	"debug/elf"
	"errors"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
)

// ReadHeap returns the limit and the size of the heap of a JVM, or neither if its version has other
// tables. The limit is the flag MaxHeapSize, which HotSpot also sets if it is a percentage or the
// default; see Arguments::set_heap_size in runtime/arguments.cpp, and runtime/flags/jvmFlag.hpp. It
// needs only the tables for debuggers, so it does not depend on the processor.
//
// segments are the mappings of the process. p.Memory must fail for pages that are not in memory.
func ReadHeap(p *stacktrace.Process, symbols map[string]uint64, segments []corefile.Segment) (*stacktrace.Heap, error) {
	const budget, maxLimit = 8 << 20, 1 << 44
	v := &vm{Memory: p.Memory, Budget: budget}
	offsets := v.fields(v.Word(symbols[structsSymbol]))
	size := v.types(v.Word(symbols[typesSymbol]))["JVMFlag"]
	heap := &stacktrace.Heap{Language: stacktrace.Java}
	if size == 0 && v.Err == nil {
		return heap, nil
	}
	flag := v.Word(offsets["JVMFlag.flags"])
	for range min(v.Word(offsets["JVMFlag.numFlags"]), maxEntries) {
		if v.Text(v.Word(flag+offsets["JVMFlag._name"]), maxText) == "MaxHeapSize" {
			heap.Limit = int64(v.Word(v.Word(flag + offsets["JVMFlag._addr"])))
			break
		}
		flag += size
	}
	if heap.Limit <= 0 || heap.Limit > maxLimit {
		return nil, errors.New("read heap limit of Java: the flag MaxHeapSize was not found")
	}
	// See gc/shared/collectedHeap.hpp. ZGC leaves this region empty.
	region := v.Word(offsets["Universe._collectedHeap"]) + offsets["CollectedHeap._reserved"]
	start := v.Word(region + offsets["MemRegion._start"])
	if reserved := 8 * v.Word(region+offsets["MemRegion._word_size"]); reserved == uint64(heap.Limit) {
		heap.Java = heapSize(p.Memory, segments, start, start+reserved)
	}
	// The heap of a process that has ended looks empty.
	if v.Word(offsets["Universe._collectedHeap"]) == 0 {
		return nil, errors.New("read heap of Java: the process has ended, or has no heap yet")
	}
	return heap, nil
}

// heapSize returns the size of the heap between two addresses, or nil if it is not mapped. HotSpot
// commits memory by making it writable.
func heapSize(memory stacktrace.Memory, segments []corefile.Segment, start, end uint64) *stacktrace.JavaHeap {
	const page, probes = 4 << 10, 4 << 10
	var parts [][2]uint64
	var committed uint64
	for _, s := range segments {
		if part := [2]uint64{max(s.Start, start), min(s.End, end)}; part[0] < part[1] && s.Flags&elf.PF_W != 0 {
			parts = append(parts, part)
			committed += part[1] - part[0]
		}
	}
	if committed == 0 {
		return nil
	}
	step := (committed/page/probes | 1) * page // an odd number of pages differs from the size of regions
	var resident, offset uint64
	for _, part := range parts {
		for ; offset < part[1]-part[0]; offset += step {
			if memory.ReadMemory(make([]byte, 1), part[0]+offset) == nil {
				resident += step
			}
		}
		offset -= part[1] - part[0]
	}
	return &stacktrace.JavaHeap{CommittedBytes: int64(committed), ResidentBytes: int64(min(resident, committed))}
}
