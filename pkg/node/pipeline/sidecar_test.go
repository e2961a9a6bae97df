// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
)

func TestNoisySidecarLeavesTheApplicationItsFirstCore(t *testing.T) {
	f := newFixture(t)
	isKept := func(container string, snapshot bool) bool {
		f.identity.result.Container = container
		w, crash := f.begin(t)
		crash.Meta.Snapshot = snapshot
		d := f.Decide(t.Context(), crash)
		f.end(t, w, crash, spool.Outcome{Answered: true, Suppressed: d.Reason})
		return d.Action == capture.Keep
	}
	for i := range 12 {
		if got := isKept("side", false); got != (i < 10) {
			t.Errorf("crash %d of the sidecar gets a core: %t", i+1, got)
		}
	}
	if isKept("app", true) || !isKept("app", false) || isKept("app", false) {
		t.Error("of a snapshot and two crashes of the application, want a core only for the first crash")
	}
}
