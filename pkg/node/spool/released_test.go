// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"path/filepath"
	"slices"
	"testing"

	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// The spool also has the lock files slots/answer-0 and slots/answer-shares, which are not dumps.
func TestOutcomesOfReleaseAreLoaded(t *testing.T) {
	s, err := Open(filepath.Join(released.ExtractFile(t, "a62ab79d", "crashes.tar.gz"), "node", ".spool"))
	required.NoError(t, err)
	defer s.Close()
	if done, err := s.Recover(); err != nil || len(done) != 0 {
		t.Errorf("Recover() = %v, %v, want no interrupted dump", done, err)
	}
	want := []string{
		"01799026741-151-5af37fd05f3c-4f559f89ca65", // answered
		"01799026746-170-0ee37b54067d-b9b4a231fcfc", // provisional
		"01799026748-201-d79093e50ac7-16fdba154e56", // neither
	}
	if got, err := s.Ready(); err != nil || !slices.Equal(got, want) {
		t.Fatalf("Ready() = %q, %v, want %q", got, err, want)
	}
	for _, name := range want {
		e, err := s.Entry(name)
		required.NoError(t, err)
		outcome, err := e.Outcome()
		required.NoError(t, err)
		required.NoError(t, e.Close())
		released.CheckLoaded(t, filepath.Join(s.ReadyPath(), name, "outcome.json"), outcome)
	}
}
