// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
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

// An Event expires after an hour, and kubectl coredump status depends on a current one.
func TestLastingProblemsAreRepeatedEvery15Minutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, events := newReporter()
		for range 60 {
			r.SettingsRefused(t.Context(), "refused")
			r.RuntimeMissing(t.Context(), "missing")
			r.spoolFull(t.Context(), "full")
			r.StoreUnavailable(t.Context(), "unavailable")
			r.OtherHandler(t.Context(), "|/bin/false")
			r.FileQuarantined("/var/coredump/.aside", "unidentified")
			r.CoreIgnored()
			r.DiskFull(t.Context(), "no free inode")
			<-time.After(time.Minute)
		}
		if got := len(events.take()); got != 8*4 {
			t.Errorf("eight problems create %d Events in an hour, want four each", got)
		}
	})
}

func TestEventOfAQuarantinedFileHasOnlyTheDirectoryAndTheReason(t *testing.T) {
	const want = "A file goes to /dumps/.aside (unidentified). A core is unidentified if its pod mounts the " +
		"directory without subPathExpr, or if a process of the host wrote it."
	r, events := newReporter()
	r.FileQuarantined("/dumps/.aside", "unidentified")
	r.FileQuarantined("/dumps/.aside", "not-a-core")
	if got := events.take(); len(got) != 1 || got[0].note != want {
		t.Errorf("two files create the Events %+v, want one with %q", got, want)
	}
}

func TestEventOfAQuarantinedFileExplainsNoOtherReason(t *testing.T) {
	const want = "A file goes to /dumps/.aside (not-a-core)."
	r, events := newReporter()
	r.FileQuarantined("/dumps/.aside", "not-a-core")
	if got := events.take(); len(got) != 1 || got[0].note != want {
		t.Errorf("the file creates the Events %+v, want one with %q", got, want)
	}
}
