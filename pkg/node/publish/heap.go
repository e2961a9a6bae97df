// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/spool"
)

// heapFile contains Crash.Heap in an entry.
const heapFile = "heap.json"

// SaveHeap adds Heap to an entry.
func (c *Crash) SaveHeap(e *spool.Entry) error { return save(e, heapFile, c.Heap) }

// HeapSummary returns the summary of a heap dump, or nil if heap is nil. It has no group, because a
// heap dump is not a crash.
func HeapSummary(heap *v1alpha1.HeapProfile) *v1alpha1.CrashSummary {
	if heap == nil {
		return nil
	}
	return &v1alpha1.CrashSummary{Heap: heap}
}
