// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

import (
	"slices"
	"testing"

	"example.io/coredump/pkg/stacktrace/hprof/hproftest"
)

func TestStacksOfVirtualThreadsAreOneHolder(t *testing.T) {
	h := newHeap()
	h.Static("shop/Shop", "CATALOG", h.full(200))
	h.Static("shop/Shop", "WAITING", h.listOf(h.VirtualStack(400_000)))
	h.VirtualStack(400_000)
	h.expect(t, "80% the stacks of virtual threads (StackChunk), 20% Shop.CATALOG (ArrayList)")
}

func TestVariablesOfManyThreadsAreFound(t *testing.T) {
	t.Parallel()
	const depth = 60
	h := newHeap()
	filters := slices.Repeat([]hproftest.Frame{{Class: "web/Filter", Method: "next", Variable: h.data()}}, depth)
	for range tableMemory / rootCost / depth {
		body := h.data()
		h.Thread(append([]hproftest.Frame{
			{Class: "web/Parser", Method: "read", Variable: body}, {Class: "shop/Shop", Method: "handle", Variable: body},
		}, filters...)...)
	}
	h.expect(t, "100% a variable of Shop.handle (byte[])")
}

func TestHolderOfAFullHeapExceedsThePartWithoutARoot(t *testing.T) {
	const size, region = 600_000, 1 << 30
	for name, tc := range map[string]struct {
		add  func(h *heap)
		want string
	}{
		"a smaller part":                 {func(h *heap) { h.full(100) }, "80% Shop.FILES (ArrayList)"},
		"a larger part":                  {func(h *heap) { h.full(600) }, ""},
		"an array of integers":           {func(h *heap) { h.IntsAt(region, size/4) }, ""},
		"a filler of G1":                 {func(h *heap) { h.IntsAt(region-size-16, size/4) }, "40% Shop.FILES (ArrayList)"},
		"a filler with a compact header": {func(h *heap) { h.IntsAt(region-size-16, size/4+1) }, "40% Shop.FILES (ArrayList)"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHeap()
			h.Thread(hproftest.Frame{Class: "java/lang/OutOfMemoryError", Method: "<init>"})
			h.Static("shop/Shop", "FILES", h.full(400))
			tc.add(h)
			h.expect(t, tc.want)
		})
	}
}
