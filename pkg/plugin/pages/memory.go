// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/memory"
)

// explainMemory returns a section without the next step, or nil if e has nothing else or is nil.
func explainMemory(e *memory.Explanation) node {
	if e == nil {
		return nil
	}
	var chart node
	if !e.FullJavaHeap {
		chart = memoryChart(e)
	}
	return part("Memory", chart, sentences(strings.Join(e.Sentences, " ")), holders(e.Holders))
}

// heapHolders describes the objects in a heap dump, or returns nil if e is nil.
func heapHolders(e *memory.Explanation) node {
	if e == nil {
		return nil
	}
	return all(class("p", "dim", text(strings.Join(e.Sentences, " "))), holders(e.Holders))
}

// holders returns a table, or nil for an empty list.
func holders(list []memory.Holder) node {
	if len(list) == 0 {
		return nil
	}
	return class("div", "stack", each(list, func(h memory.Holder) node {
		return class("div", "frame", el("span", nil, text(h.Text)), el("span", nil, text(memory.MiB(h.Bytes))))
	}))
}

// memoryChart returns an area for the memory, and one in front of it for the shared memory. Each
// sample lasts until the next one. Nothing is known after the last one, so the areas end there, and
// a line marks the end of the container.
func memoryChart(e *memory.Explanation) node {
	const top, base, height = 20, 120, 140 // pixels
	const lastWidth = 0.5                  // of the last sample, in percent
	curve := e.Curve
	if len(curve) < 2 || curve[0].MillisecondsBeforeExit == 0 {
		return nil
	}
	span := curve[0].MillisecondsBeforeExit
	x := func(s v1alpha1.MemorySample) float64 {
		return 100 - 100*float64(s.MillisecondsBeforeExit)/float64(span)
	}
	most := max(e.Limit, curve.Peak(), 1)
	area := func(name, title string, value func(v1alpha1.MemorySample) int64) node {
		var path strings.Builder
		for _, s := range curve {
			fmt.Fprintf(&path, "H%.2fV%.1f", x(s), 100-100*float64(value(s))/float64(most))
		}
		fmt.Fprintf(&path, "H%.2fV100z", min(x(curve.Last())+lastWidth, 100))
		return el("path", attributes{"class", name, "d", "M0 100" + path.String()}, el("title", nil, text(title)))
	}
	scale := memory.MiB(most)
	if most == e.Limit {
		scale = "limit: " + scale
	}
	var legend node
	if slices.ContainsFunc(curve, func(s v1alpha1.MemorySample) bool { return s.Shared > most/100 }) {
		legend = el("text", attributes{"class", "shared", "x", "100%", "y", top - 5, "text-anchor", "end"}, text("■ "+memory.Shared))
	}
	end := "end"
	if e.Killed {
		end = "killed"
	}
	if memory.Age(curve.Last()) >= time.Second {
		end += ", " + memory.Ago(curve.Last()) + " after the last sample"
	}
	return el("svg", attributes{"class", "chart", "height", height, "role", "img", "aria-label", "Memory of the container until its exit"},
		el("svg", attributes{"y", top, "height", base - top, "viewBox", "0 0 100 100", "preserveAspectRatio", "none"},
			area("anonymous", "heap and stacks", memory.Used),
			area("shared", memory.Shared, func(s v1alpha1.MemorySample) int64 { return s.Shared })),
		el("line", attributes{"x1", 0, "x2", "100%", "y1", top, "y2", top}), label(0, top-5, "start", scale), legend,
		el("line", attributes{"class", "end", "x1", "100%", "x2", "100%", "y1", top, "y2", base}),
		label(0, height-5, "start", memory.Ago(curve[0])+" before"), label(100, height-5, "end", end))
}
