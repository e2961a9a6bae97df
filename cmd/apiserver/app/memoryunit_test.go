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
