// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"context"
	"testing"
	"time"

	"example.io/coredump/pkg/node/spool"
)

type emptyRuntime struct{ Runtime }

func (emptyRuntime) Runs(context.Context) ([]Container, error) { return nil, nil }

func TestExitsCountAfterTheClockWasSetBack(t *testing.T) {
	s, err := spool.Open(t.TempDir() + "/spool")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	l, err := OpenLedger(s)
	if err != nil {
		t.Fatal(err)
	}
	l.state.Since = l.state.Since.Add(24 * time.Hour)
	if err := NewWatcher(emptyRuntime{}, l).list(t.Context()); err != nil || l.Since().After(time.Now()) {
		t.Errorf("after a list with the error %v, exits count since %v, want no time in the future", err, l.Since())
	}
}
