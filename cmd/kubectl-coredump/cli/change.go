// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
)

// Change is like Line for the summary of a change, and keeps its arrows.
func Change(summary string) string {
	parts := strings.Split(summary, "→")
	for i := range parts {
		parts[i] = Line(parts[i])
	}
	return strings.Join(parts, "→")
}
