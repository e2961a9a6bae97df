// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/util/atomicfile"
)

func TestRecoverEntriesOfKilledWriters(t *testing.T) {
	const size = 1 << 16
	complete := corefiletest.Core(size, 1)
	otherBoot := meta()
	otherBoot.BootID = "another"
	for _, c := range []struct {
		what        string
		meta        *Meta
		core        []byte
		after       func(w *Writer) error
		want        *Outcome // nil if the entry is not ready
		quarantined bool
	}{
		{what: "no files"},
		{what: "empty core without meta.json", core: []byte{}},
		{what: "empty meta.json", after: func(w *Writer) error { return w.WriteFile(MetaFile, nil) }},
		{what: "core without meta.json", core: complete, quarantined: true},
		{
			what: "invalid meta.json", core: complete, quarantined: true,
			after: func(w *Writer) error { return w.WriteFile(MetaFile, []byte("{")) },
		},
		{what: "only meta.json", meta: meta(), want: &Outcome{Suppressed: ReasonAbandoned}},
		{
			what: "incomplete core", meta: meta(), core: complete[:size/2],
			want: &Outcome{Size: size / 2, PromisedSize: size, Truncated: ReasonAbandoned},
		},
		{
			what: "incomplete ELF header", meta: meta(), core: complete[:32],
			want: &Outcome{Size: 32, Truncated: ReasonAbandoned},
		},
		{what: "complete core", meta: meta(), core: complete, want: &Outcome{Size: size, PromisedSize: size}},
		{
			what: "complete core of another boot", meta: otherBoot, core: complete,
			want: &Outcome{Size: size, PromisedSize: size, Truncated: ReasonAbandoned},
		},
		{what: "outcome.json", meta: meta(), core: complete[:9], want: &Outcome{Size: 9, Truncated: ReasonKilled}, after: func(w *Writer) error {
			return w.WriteFile(OutcomeFile, encode(&Outcome{Size: 9, Truncated: ReasonKilled}))
		}},
	} {
		t.Run(c.what, func(t *testing.T) {
			s := open(t)
			w := create(t, s, c.meta, c.core)
			if c.after != nil {
				must(t, c.after(w))
			}
			if done, err := s.Recover(); err != nil || len(done) != 0 {
				t.Fatalf("changed an entry that is being written: %+v, %v", done, err)
			}
			must(t, w.Close())
			_, err := s.Recover()
			must(t, err)

			quarantined, err := s.Quarantined()
			must(t, err)
			if got := len(quarantined) > 0; got != c.quarantined {
				t.Errorf("quarantined: %v", got)
			}
			if got := len(ready(t, s)) > 0; got != (c.want != nil) {
				t.Fatalf("ready: %v", got)
			}
			if c.want == nil {
				if u, err := s.Usage(); err != nil || u.Entries != len(quarantined) {
					t.Errorf("remaining entries: %+v, %v", u, err)
				}
				return
			}
			e, err := s.Entry(w.Name())
			must(t, err)
			defer e.Close()
			o, err := e.Outcome()
			must(t, err)
			o.Error = ""
			if *o != *c.want {
				t.Errorf("outcome %+v, want %+v", o, c.want)
			}
		})
	}
}

func TestRecoverCompletesInterruptedRemoval(t *testing.T) {
	s := open(t)
	w := create(t, s, meta(), []byte("x"))
	must(t, w.Finish(Outcome{Size: 1}))
	must(t, s.move(readyDir, goneDir, w.Name()))
	_, err := s.Recover()
	must(t, err)
	if u, err := s.Usage(); err != nil || u.Entries != 0 {
		t.Errorf("remaining entries: %+v, %v", u, err)
	}
}

func TestRecoverRemovesOldTemporaryFiles(t *testing.T) {
	s := open(t)
	prefixes := []string{incomingDir + "/" + newPrefix, atomicfile.Prefix}
	for _, dir := range []string{"exits/", "records/", "volumes/", "snapshots/"} {
		must(t, os.Mkdir(filepath.Join(s.Path(), dir), 0o700))
		prefixes = append(prefixes, dir+atomicfile.Prefix)
	}
	for _, prefix := range prefixes {
		old := filepath.Join(s.Path(), prefix+"old")
		young := filepath.Join(s.Path(), prefix+"young")
		must(t, errors.Join(os.Mkdir(old, 0o700), os.Mkdir(young, 0o700), os.Chtimes(old, time.Time{}, time.Now().Add(-2*temporaryAge))))
		_, err := s.Recover()
		must(t, err)
		if _, err := os.Lstat(old); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Lstat(%s) = %v, want ErrNotExist", old, err)
		}
		if _, err := os.Lstat(young); err != nil {
			t.Errorf("Lstat(%s) = %v, want the file to remain", young, err)
		}
	}
}

// New entries are empty, like those that Recover removes.
func TestRecoverDoesNotRemoveNewEntries(t *testing.T) {
	s := open(t)
	stop := make(chan struct{})
	stopped := make(chan error)
	go func() {
		var errs []error
		for {
			select {
			case <-stop:
				stopped <- errors.Join(errs...)
				return
			default:
				_, err := s.Recover()
				errs = append(errs, err)
			}
		}
	}()
	const entries = 300
	for range entries {
		w, err := s.Create(NewName(meta()))
		must(t, err)
		must(t, w.WriteMeta(meta()))
		must(t, w.Finish(Outcome{Suppressed: ReasonRateLimit}))
	}
	close(stop)
	must(t, <-stopped)
	if got := len(ready(t, s)); got != entries {
		t.Errorf("%d of %d entries are ready", got, entries)
	}
}

// A write can wait for a busy disk for minutes, and the clock can jump meanwhile.
func TestRecoverDoesNotRemoveAFileThatIsBeingWritten(t *testing.T) {
	s := open(t)
	recoveries := 0
	onSync(t, func(name string) error {
		recoveries++
		if err := os.Chtimes(name, time.Time{}, time.Now().Add(-2*temporaryAge)); err != nil {
			return err
		}
		_, err := s.Recover()
		return err
	})
	file := s.State(Records).File("crash.json")
	if err := file.Save("the crash"); err != nil || recoveries != 1 {
		t.Fatalf("Save = %v with %d calls of Recover, want success with one", err, recoveries)
	}
	var content string
	if _, err := file.Load(&content); err != nil || content != "the crash" {
		t.Errorf("the file contains %q, %v; want what was saved", content, err)
	}
}
