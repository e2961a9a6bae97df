// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pattern

import (
	"strconv"
	"testing"
)

func TestPatternRemembersLimitedNumberOfTexts(t *testing.T) {
	p := New("^1")
	for i := range 3 * maxKnown {
		text := strconv.Itoa(i / 2) // each one twice
		if got := p.MatchString(text); got != (text[0] == '1') {
			t.Fatalf("MatchString(%q) = %t, want %t", text, got, !got)
		}
	}
	if len(p.known) > maxKnown {
		t.Errorf("%d texts", len(p.known))
	}
}
