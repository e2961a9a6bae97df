// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
)

// Change is like Line for the summary of a change, and keeps its arrows.
func Change(summary string) string { return keepArrows(summary, Line) }

func keepArrows(text string, escape func(string) string) string {
	parts := strings.Split(text, "→")
	for i := range parts {
		parts[i] = escape(parts[i])
	}
	return strings.Join(parts, "→")
}
