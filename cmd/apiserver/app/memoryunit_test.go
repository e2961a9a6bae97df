// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import "testing"

// With a heap limit of a few bytes, Go would collect garbage all the time.
func TestMemoryLimitWithAWrongUnitIsRejected(t *testing.T) {
	for _, flag := range []string{"512", "512m"} {
		o := newOptions()
		o.memoryLimit = flag
		if heap, _, err := o.memory(defaultHeap); err == nil {
			t.Errorf("--memory-limit=%s limits the heap to %d bytes, want an error", flag, heap)
		}
	}
}

func TestOnlyAHeapLimitFarBelowTheMemoryLimitWastesMemory(t *testing.T) {
	for limit, want := range map[string]bool{"0": false, "256Mi": false, "512Mi": false, "768Mi": true, "2Gi": true} {
		o := &options{memoryLimit: limit}
		heap, _, err := o.memory(400 << 20)
		if got := o.wastesMemory(heap); err != nil || got != want || heap > 400<<20 {
			t.Errorf("with GOMEMLIMIT=400MiB and the limit %s, the heap is %d, the warning %t and the error %v; want the warning %t",
				limit, heap, got, err, want)
		}
	}
}
