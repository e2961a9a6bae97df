// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"strings"
	"time"

	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/cli"
)

// memorySection returns a section that begins with the chart. It is empty if e is nil.
func memorySection(e *memory.Explanation) section {
	if e == nil {
		return section{}
	}
	lines := append(chart(e), safe(e.Sentences...)...)
	for _, h := range e.Holders {
		lines = append(lines, fmt.Sprintf("%11s  %s", memory.MiB(h.Bytes), cli.Line(h.Text)))
	}
	return section{"Memory", append(lines, safe(cli.Enclose("Next step: ", e.Next, ""))...)}
}

// chart draws the curve up to its limit. Each column shows the newest sample until its time.
func chart(e *memory.Explanation) (lines []string) {
	const rows, columns = 6, 48
	if e == nil || len(e.Curve) < 2 {
		return nil
	}
	curve := e.Curve
	top := max(e.Limit, curve.Peak(), 1)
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
		lines = append(lines, fmt.Sprintf("%11s |%s", label, strings.TrimRight(line.String(), " ")))
	}
	return append(lines, fmt.Sprintf("%11s  %-*s%s", "", columns-len("end"), memory.Ago(curve[0])+" before", "end"))
}
