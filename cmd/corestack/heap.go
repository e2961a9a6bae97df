// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"runtime/debug"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language"
	"example.io/coredump/pkg/stacktrace/language/golang"
	"example.io/coredump/pkg/stacktrace/language/java"
	"example.io/coredump/pkg/stacktrace/language/javascript"
	"example.io/coredump/pkg/stacktrace/language/python"
)

// pythonMemory replaces softMemory during the search for variables, which keeps a large graph.
const pythonMemory = 72 << 20

// heapOf describes the heap of a running process with used bytes of anonymous memory. It returns
// nil if the language is unknown.
func heapOf(core *corefile.Core, files []stacktrace.File, used int64) (*stacktrace.Heap, error) {
	process, err := stacktrace.NewProcess(core, files)
	if err != nil {
		return nil, err
	}
	if heap, err := golang.ReadHeap(process); heap != nil || err != nil {
		return heap, err
	}
	symbols := language.Find(process, []language.Language{python.Language, java.Language, javascript.Language})
	switch {
	case symbols[0] != nil:
		debug.SetMemoryLimit(pythonMemory)
		return python.ReadHeap(process, symbols[0], used)
	case symbols[1] != nil:
		return java.ReadHeap(process, symbols[1], core.Segments())
	case symbols[2] != nil:
		return javascript.ReadHeap(process), nil
	}
	return nil, nil
}
