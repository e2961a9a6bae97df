// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/test/required"
)

func TestQuarantineKeepsFileWithNote(t *testing.T) {
	r, dir := openRoot(t)
	write(t, filepath.Join(dir, "ns/core\n"), []byte("text"))
	f, err := r.open("ns/core\n")
	must(t, err)
	defer f.Close()
	must(t, f.quarantine(upload.QuarantineNotCore, "the file is text"))
	notes, _ := filepath.Glob(filepath.Join(dir, ".aside/*.json"))
	if len(notes) != 1 {
		t.Fatalf("notes: %q", notes)
	}
	var note quarantineNote
	data, err := os.ReadFile(notes[0])
	must(t, err)
	must(t, json.Unmarshal(data, &note))
	if note.Path != `"ns/core\n"` || note.Reason != upload.QuarantineNotCore || note.Problem != "the file is text" || note.Size != 4 {
		t.Errorf("note = %+v, want the quoted path, QuarantineNotCore, the problem and a size of 4", note)
	}
	kept, err := os.ReadFile(strings.TrimSuffix(notes[0], ".json"))
	if err != nil || string(kept) != "text" {
		t.Errorf("quarantined file = %q, %v; want text", kept, err)
	}
}

// reports contains the arguments of each call of Reporter.
type reports []string

func (r *reports) FileQuarantined(quarantine, reason string) { *r = append(*r, quarantine+" "+reason) }

func TestFilesThatAScanOrAnUploadQuarantinesAreReported(t *testing.T) {
	f := newFixture(t)
	var got reports
	f.opts.Reporter = &got
	f.opts.Settle = 0
	write(t, filepath.Join(f.dir, "core.1"), core(1000))
	write(t, filepath.Join(f.dir, "ns/pod/c/core.2"), core(1000))
	o, err := f.expect(t, "ns/pod/c/core.2")["ns/pod/c/core.2"].Open()
	must(t, err)
	defer o.File.Close()
	must(t, o.Quarantine(upload.QuarantineCorrupt, "a text of the tenant"))
	if err := o.Quarantine(upload.QuarantineTooLarge, ""); err == nil {
		t.Error("the second Quarantine of a file succeeds, want an error")
	}
	want := reports{f.dir + "/.aside unidentified", f.dir + "/.aside corrupt-compression"}
	if !slices.Equal(got, want) {
		t.Errorf("the reports are %q, want %q", got, want)
	}
}

func TestQuarantineMustBeADirectory(t *testing.T) {
	for what, make := range map[string]func(name string) error{
		"a link": func(name string) error { return os.Symlink(os.TempDir(), name) },
		"a file": func(name string) error { return os.WriteFile(name, nil, 0o600) },
	} {
		dir := t.TempDir()
		must(t, make(filepath.Join(dir, QuarantineDir)))
		if r, err := OpenRoot(dir); err == nil {
			r.Close()
			t.Errorf("%s: OpenRoot accepts the directory", what)
		}
	}
}

func TestQuarantineOfAnotherOwnerKeepsItsFilesAndItsLock(t *testing.T) {
	first, dir := openRoot(t)
	must(t, first.Lock(t.Context(), func() {}))
	quarantine := filepath.Join(dir, QuarantineDir)
	write(t, quarantine+"/kept", nil)
	must(t, os.Chmod(quarantine, 0o777))
	if required.IsRoot(t, "only root can change an owner") {
		must(t, os.Chown(quarantine, 1000, 1000))
	}
	second, err := OpenRoot(dir)
	must(t, err)
	defer second.Close()
	info, err := os.Stat(quarantine)
	must(t, err)
	if _, err := os.Stat(quarantine + "/kept"); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the quarantine has the mode %v, and its file the error %v; want 0700, and the file", info.Mode(), err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if second.Lock(ctx, cancel) == nil {
		t.Error("two node handlers have the lock")
	}
}

func TestUnsafeSpoolIsNotScanned(t *testing.T) {
	f := newFixture(t)
	write(t, filepath.Join(f.dir, ".spool.unsafe-12/ready/entry/core.1"), core(5000))
	if f.expect(t); len(f.quarantined(t)) != 0 {
		t.Error("a file of an unsafe spool is quarantined, want it to stay")
	}
}
