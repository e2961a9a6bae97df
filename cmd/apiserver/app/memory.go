// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"math"

	"example.io/coredump/pkg/util/bytesize"
)

const (
	// defaultHeap is the heap limit for a container of 512 MiB.
	defaultHeap = 400 << 20
	// minBudget is sufficient for pages of lists, and for watches of a few thousand records.
	minBudget = 32 << 20
	// maxReadAhead is sufficient for two downloads.
	maxReadAhead = 48 << 20
)

// readAheadMemory returns the size of the pool for downloads. It is a part of the heap that the
// budget leaves, so it shrinks with a heap limit below the default.
func readAheadMemory(heap int64) int64 { return min(heap/8, maxReadAhead) }

// wastesMemory reports whether a heap limit leaves much of the memory limit unused. Releases up to
// 5eb836a2 set GOMEMLIMIT by default, and upgrades can keep that.
func (o *options) wastesMemory(heap int64) bool {
	container, _ := bytesize.ParseOptionalLimit(o.memoryLimit) // memory reports the error
	return heap < container/10*6
}

// memory returns the heap limit for the garbage collector of Go, and the size of the budget. heap
// is the current limit, which is math.MaxInt64 without GOMEMLIMIT. The container also needs memory
// for the program, and the heap for downloads, connections and garbage.
func (o *options) memory(heap int64) (newHeap, budget int64, _ error) {
	budgetOf := func(heap int64) int64 { return max(heap/10*7, minBudget) }
	container, err := bytesize.ParseOptionalLimit(o.memoryLimit)
	if err != nil {
		return 0, 0, fmt.Errorf("--memory-limit %.80q: %w, or 0 if it is unknown", o.memoryLimit, err)
	}
	if container > 0 {
		heap = min(heap, container/32*25)
	}
	if heap == math.MaxInt64 {
		cache, _ := o.cacheBytes() // validate reports the error
		return heap, budgetOf(defaultHeap) + cache, nil
	}
	return heap, budgetOf(heap), nil
}
