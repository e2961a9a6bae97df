// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"slices"
	"testing"

	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/util/debugid"
)

func TestDebugFilesAreStoredOnlyAfterTheCapture(t *testing.T) {
	f := newFixture(t)
	f.identity.result.NamespaceLabels = map[string]string{admission.KeyStoreModules: admission.Enabled}
	w, crash := f.begin(t)
	f.Decide(t.Context(), crash)
	r := report("main")
	r.BuildIDs = []string{"00ff", "", debugid.File("00ff")}
	for range r.BuildIDs {
		f.open(t, crash)
	}
	stored := func() (ids []string) {
		for _, m := range f.stored {
			ids = append(ids, m.BuildID)
		}
		return ids
	}
	f.tracedWith(t, w, crash, r)
	if got := stored(); !slices.Equal(got, []string{"00ff"}) {
		t.Errorf("stored %q while the process is held, want only the program", got)
	}
	f.end(t, w, crash, spool.Outcome{Answered: true}).Close()
	if got, want := stored(), []string{"00ff", debugid.File("00ff")}; !slices.Equal(got, want) {
		t.Errorf("stored %q, want %q", got, want)
	}
}
