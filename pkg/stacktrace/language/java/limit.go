// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package java

import (
	"errors"

	"example.io/coredump/pkg/stacktrace"
)

// ReadHeap returns the heap limit of a JVM, or no limit if its version has other tables. That is
// the flag MaxHeapSize, which HotSpot also sets if the limit is a percentage or the default; see
// Arguments::set_heap_size in runtime/arguments.cpp, and runtime/flags/jvmFlag.hpp. It needs only
// the tables for debuggers, so it does not depend on the processor.
func ReadHeap(p *stacktrace.Process, symbols map[string]uint64) (*stacktrace.Heap, error) {
	const budget, maxLimit = 8 << 20, 1 << 44
	v := &vm{Reader: stacktrace.Reader{Memory: p.Memory, Budget: budget}}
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
	return heap, nil
}
