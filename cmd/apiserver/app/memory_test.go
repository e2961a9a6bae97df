// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"math"
	"testing"
)

func TestBudgetFollowsTheMemoryLimit(t *testing.T) {
	const none = math.MaxInt64
	for _, c := range []struct {
		flag              string
		env, heap, budget int64
	}{
		{"536870912", none, 400 << 20, 280 << 20},
		{"1Gi", none, 800 << 20, 560 << 20},
		{"1Gi", 400 << 20, 400 << 20, 280 << 20},
		{"256Mi", 400 << 20, 200 << 20, 140 << 20},
		{"0", 400 << 20, 400 << 20, 280 << 20},
		{"0", none, none, 408 << 20},
	} {
		o := newOptions()
		o.memoryLimit = c.flag
		if heap, budget, err := o.memory(c.env); heap != c.heap || budget != c.budget || err != nil {
			t.Errorf("got the heap limit %d, the budget %d and %v, want %+v", heap, budget, err, c)
		}
	}
}

func TestReadAheadShrinksWithTheHeapLimit(t *testing.T) {
	for heap, want := range map[int64]int64{math.MaxInt64: 48 << 20, defaultHeap: 48 << 20, 200 << 20: 25 << 20} {
		if got := readAheadMemory(heap); got != want {
			t.Errorf("readAheadMemory(%d) = %d, want %d", heap, got, want)
		}
	}
}
