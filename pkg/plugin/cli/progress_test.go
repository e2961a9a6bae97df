// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"
	"time"
)

// A wrapped line could not be overwritten.
func TestProgressFitsTheTerminal(t *testing.T) {
	const total, resumed, received, written = 1023 << 30, 500 << 30, 99 << 30, 1023 << 30
	for columns := 1; columns < 200; columns++ {
		line := progressLine(total, resumed, received, written, time.Hour, columns)
		if len(line) >= columns {
			t.Errorf("%d columns: %q has %d", columns, line, len(line))
		}
		if columns >= 80 && (!strings.HasPrefix(line, "[") || !strings.Contains(line, " left")) {
			t.Errorf("%d columns: %q", columns, line)
		}
	}
	line := progressLine(total, resumed, received, written, time.Hour, 0)
	if !strings.Contains(line, "resumed  written 1023.0Gi") {
		t.Errorf("to a file: %q", line)
	}
}
