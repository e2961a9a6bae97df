// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/cli"
)

// memory writes the memory of a crash or a snapshot, if it matters.
func (d describer) memory(c *v1alpha1.PodCrash) { d.explainMemory(memory.Explain(c)) }

// explainMemory writes a section, unless e is nil.
func (d describer) explainMemory(e *memory.Explanation) {
	if e == nil {
		return
	}
	d.section("Memory")
	d.chart(e.Curve, max(e.Limit, e.Curve.Peak(), 1))
	for _, sentence := range e.Sentences {
		fmt.Fprintln(d.w, "  "+cli.Line(sentence))
	}
	for _, h := range e.Holders {
		fmt.Fprintf(d.w, "  %11s  %s\n", memory.MiB(h.Bytes), cli.Line(h.Text))
	}
	fmt.Fprint(d.w, cli.Enclose("  Next step: ", cli.Line(e.Next), "\n"))
}

// chart draws a curve up to top bytes. Each column shows the newest sample until its time.
func (d describer) chart(curve memory.Curve, top int64) {
	const rows, columns = 6, 48
	if len(curve) < 2 {
		return
	}
	const blocks = " .#" // empty, half, full
	steps := len(blocks) - 1
	labels := [rows]string{0: memory.MiB(top), rows - 1: "0"}
	for row, label := range labels {
		var line strings.Builder
		for i := range time.Duration(columns) {
			used := memory.Used(curve.At(memory.Age(curve[0]) / columns * (columns - 1 - i)))
			height := max(1, int(float64(used)/float64(top)*float64(rows*steps)+0.5))
			line.WriteByte(blocks[min(max(height-(rows-1-row)*steps, 0), steps)])
		}
		fmt.Fprintf(d.w, "  %11s |%s\n", label, strings.TrimRight(line.String(), " "))
	}
	fmt.Fprintf(d.w, "  %11s  %-*s%s\n", "", columns-len("end"), memory.Ago(curve[0])+" before", "end")
}
