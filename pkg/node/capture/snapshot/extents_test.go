// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"math/rand/v2"
	"testing"

	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/pkg/node/capture/process"
)

func TestExtentsHaveWhatWasSetLast(t *testing.T) {
	var all extents
	var want [40]int64
	for range 2000 {
		start := rand.N(uint64(len(want)))
		e := extent{span{start, start + 1 + rand.N(min(8, uint64(len(want))-start))}, []int64{zeros, int64(start) + 100, int64(start) + 200}[rand.N(3)]}
		all.set(e)
		for a := e.start; a < e.end; a++ {
			want[a] = e.cut(span{a, a + 1}).at
		}
		var got [len(want)]int64
		parts := all.of(span{0, uint64(len(want))})
		for i, part := range parts {
			for a := part.start; a < part.end; a++ {
				got[a] = part.cut(span{a, a + 1}).at
			}
			if i > 0 && parts[i-1].continuedBy(part) {
				t.Fatalf("after %v: %v has extents that should be one", e, all)
			}
		}
		if got != want {
			t.Fatalf("after %v: got the offsets %v, want %v", e, got, want)
		}
	}
}

// Most test machines have no device with memory; see TestMappingsHaveTheirKindsAndSizes.
func TestNoFilterSelectsMemoryOfTheKernel(t *testing.T) {
	if got := new(Snapshot).classify(&process.Mapping{Kind: heldcore.Hidden, Resident: 4096}); got != 0 {
		t.Errorf("the bits %#x select the mapping of a device, want none", got)
	}
}
