// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"
)

func TestLineKeepsTheEndOfALongText(t *testing.T) {
	for _, filler := range []string{"a", "é", "\x1b", "\xff", "\n"} {
		got := Line("pull image: " + strings.Repeat(filler, 2000) + ": 403 Forbidden")
		keepsEnds := strings.HasPrefix(got, "pull image: ") && strings.HasSuffix(got, ": 403 Forbidden")
		if !keepsEnds || len(got) > 1000 || strings.ContainsAny(got, "\x1b\n") {
			t.Errorf("with %q, Line returns %q, want both ends on a safe line of at most 1,000 bytes", filler, got)
		}
	}
}
