// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"bytes"
	"path/filepath"
	"testing"
)

func TestStoredEntryDescribesTheWholeCore(t *testing.T) {
	const size = 5 << 30
	for name, finish := range map[string]func(*Writer) error{
		"truncated":     func(w *Writer) error { return w.Finish(Outcome{Size: 1, Truncated: ReasonNoSpace, Error: "full"}) },
		"without space": func(w *Writer) error { return w.Finish(Outcome{Suppressed: ReasonNoSpace}) },
		"killed writer": func(w *Writer) error { return w.Close() },
	} {
		s, err := Open(filepath.Join(t.TempDir(), "spool"))
		must(t, err)
		defer s.Close()
		w, err := s.Create(NewName(meta()))
		must(t, err)
		must(t, w.WriteMeta(meta()))
		must(t, w.MarkStored(size))
		must(t, finish(w))
		_, err = s.Recover()
		must(t, err)
		e, err := s.Entry(w.Name())
		must(t, err)
		defer e.Close()
		if o, err := e.Outcome(); err != nil || *o != (Outcome{Size: size, PromisedSize: size, Stored: true}) {
			t.Errorf("%s: outcome = %+v, %v; want a whole, stored core", name, o, err)
		}
		// An earlier release reads only this file, and must not take this core for the whole one.
		if saved, err := e.ReadFile(OutcomeFile, maxRecord); err != nil || !bytes.Contains(saved, []byte(`ed":"`)) {
			t.Errorf("%s: %s contains %s, want a truncated or suppressed dump; %v", name, OutcomeFile, saved, err)
		}
		must(t, e.WriteFile(storedFile, nil)) // as after a power failure
		if o, err := e.Outcome(); err != nil || o.Stored || o.Size == size {
			t.Errorf("%s: with an empty mark, the outcome is %+v, %v; want that of the entry's own core", name, o, err)
		}
	}
}
