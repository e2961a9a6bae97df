// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"strings"
	"testing"
)

func TestEventHasOnlyTheBeginningOfTheMessageOfAStore(t *testing.T) {
	r, events := newReporter()
	r.StoreUnavailable(t.Context(), strings.Repeat("#", 1000))
	got := events.take()
	if len(got) != 1 {
		t.Fatalf("StoreUnavailable creates %d Events, want 1", len(got))
	}
	if n := strings.Count(got[0].note, "#"); n == 0 || n > 200 {
		t.Errorf("the Event has %d characters of the message, want 1 to 200: %s", n, got[0].note)
	}
}
