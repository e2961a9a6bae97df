// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/required"
)

var must = required.NoError

func open(t testing.TB) *Spool {
	t.Helper()
	s, err := Open(filepath.Join(required.MemoryDir(t), "spool"))
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

// meta returns the description of a crash in this boot.
func meta() *Meta {
	return &Meta{Mode: "pipe", BootID: BootID(), HostPID: 7, StartTime: 5, CrashTime: 1_700_000_000_000_000_000,
		Verified: true}
}

// create creates an entry. It writes no description if m is nil, and no core if core is nil.
func create(t testing.TB, s *Spool, m *Meta, core []byte) *Writer {
	t.Helper()
	w, err := s.Create(NewName(meta()))
	must(t, err)
	if m != nil {
		must(t, w.WriteMeta(m))
	}
	if core != nil {
		f, err := w.Create(CoreFile)
		must(t, err)
		_, err = f.Write(core)
		must(t, errors.Join(err, f.Close()))
	}
	return w
}

func ready(t testing.TB, s *Spool) []string {
	t.Helper()
	names, err := s.Ready()
	must(t, err)
	return names
}

func TestFinishedEntryIsReadyWithAllFiles(t *testing.T) {
	s := open(t)
	core := corefiletest.Core(1<<20, 1)
	w := create(t, s, meta(), core)
	if got := ready(t, s); len(got) != 0 {
		t.Fatalf("ready before it is finished: %v", got)
	}
	must(t, w.WriteFile(ContextDir+"/proc/maps", []byte("maps")))
	must(t, w.Finish(Outcome{Size: int64(len(core))}))

	if got := ready(t, s); !slices.Equal(got, []string{w.Name()}) {
		t.Fatalf("ready: %v", got)
	}
	e, err := s.Entry(w.Name())
	must(t, err)
	defer e.Close()
	m, err := e.Meta()
	must(t, err)
	o, err := e.Outcome()
	must(t, err)
	if *m != *meta() || o.Size != int64(len(core)) {
		t.Errorf("meta %+v, outcome %+v", m, o)
	}
	f, err := e.OpenCore()
	must(t, err)
	defer f.Close()
	if got, err := io.ReadAll(f); err != nil || !bytes.Equal(got, core) {
		t.Errorf("the core differs: %v", err)
	}
	files, err := e.ContextFiles()
	must(t, err)
	if !slices.Equal(files, []string{"context/proc/maps"}) {
		t.Errorf("context: %v", files)
	}
}

func TestEntryIsWritableWhileItIsFinished(t *testing.T) {
	s := open(t)
	w := create(t, s, meta(), []byte("x"))
	e, err := s.Entry(w.Name())
	must(t, err)
	defer e.Close()
	must(t, e.WriteFile(IdentityFile, []byte("{}")))
	must(t, w.Finish(Outcome{Size: 1}))
	must(t, e.WriteFile(ContextDir+"/pod.json", []byte("pod")))
	again, err := s.Entry(w.Name())
	must(t, err)
	defer again.Close()
	for name, want := range map[string]string{IdentityFile: "{}", ContextDir + "/pod.json": "pod"} {
		if b, err := again.ReadFile(name, 100); err != nil || string(b) != want {
			t.Errorf("%s is %q, %v", name, b, err)
		}
	}
	must(t, s.Remove(w.Name()))
	if err := e.WriteFile("late", nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("write to a removed entry: %v", err)
	}
}

func TestOpenRefusesLinksAndFiles(t *testing.T) {
	for what, prepare := range map[string]func(path string) error{
		"symbolic link":              func(p string) error { return errors.Join(os.Mkdir(p+"x", 0o700), os.Symlink(p+"x", p)) },
		"file":                       func(p string) error { return os.WriteFile(p, nil, 0o600) },
		"FIFO":                       func(p string) error { return unix.Mkfifo(p, 0o600) },
		"symbolic link in the spool": func(p string) error { return errors.Join(os.Mkdir(p, 0o700), os.Symlink("/tmp", p+"/ready")) },
	} {
		path := filepath.Join(t.TempDir(), "spool")
		must(t, prepare(path))
		if s, err := Open(path); !errors.Is(err, ErrUnsafe) {
			t.Errorf("%s: Open = %v, want ErrUnsafe", what, err)
			if err == nil {
				s.Close()
			}
		}
	}
}

func TestInvalidNamesAreRefused(t *testing.T) {
	s := open(t)
	for _, name := range []string{"", ".", "..", ".x", "-x", "a/b", "../x", "A", "a b", "a\x00", "ü", string(bytes.Repeat([]byte("a"), 129))} {
		_, create := s.Create(name)
		_, entry := s.Entry(name)
		for what, err := range map[string]error{"Create": create, "Entry": entry, "Remove": s.Remove(name), "Quarantine": s.Quarantine(name, "")} {
			if !errors.Is(err, ErrName) {
				t.Errorf("%s of %q: %v", what, name, err)
			}
		}
	}
}

func TestReadFileRefusesLinksAndLongFiles(t *testing.T) {
	s := open(t)
	w := create(t, s, meta(), nil)
	defer w.Close()
	dir := filepath.Join(s.Path(), incomingDir, w.Name())
	must(t, os.WriteFile(filepath.Join(s.Path(), "secret"), []byte("secret"), 0o600))
	must(t, os.Symlink("../../secret", filepath.Join(dir, IdentityFile)))
	must(t, unix.Mkfifo(filepath.Join(dir, "fifo"), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "long"), make([]byte, 101), 0o600))
	for _, name := range []string{IdentityFile, "fifo", "long", "../../secret", ContextDir} {
		if b, err := w.ReadFile(name, 100); err == nil {
			t.Errorf("%s: read %q", name, b)
		}
	}
}

func TestRemoveAndQuarantine(t *testing.T) {
	s := open(t)
	a := create(t, s, meta(), []byte("a"))
	b := create(t, s, meta(), []byte("b"))
	must(t, a.Finish(Outcome{Size: 1}))
	must(t, b.Finish(Outcome{Size: 1}))
	must(t, s.Remove(a.Name()))
	must(t, s.Quarantine(b.Name(), "because"))
	must(t, create(t, s, meta(), []byte("c")).Discard())
	if u, err := s.Usage(); err != nil || u.Entries != 1 {
		t.Errorf("usage %+v, %v", u, err)
	}
	if got := ready(t, s); len(got) != 0 {
		t.Errorf("ready: %v", got)
	}
	if _, err := s.Entry(a.Name()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the removed entry: %v", err)
	}
	reason, err := os.ReadFile(filepath.Join(s.Path(), quarantineDir, b.Name(), reasonFile))
	if err != nil || string(reason) != "because\n" {
		t.Errorf("reason: %q, %v", reason, err)
	}
	if quarantined, err := s.Quarantined(); err != nil || len(quarantined) != 1 {
		t.Errorf("quarantined: %v, %v", quarantined, err)
	}
}

func TestSlotsAreExclusiveUntilReleased(t *testing.T) {
	s := open(t)
	var releases []func()
	for range 2 {
		release, ok, err := s.StepSlot("step", 2)
		must(t, err)
		if !ok {
			t.Fatal("no slot")
		}
		releases = append(releases, release)
	}
	if _, ok, err := s.StepSlot("step", 2); ok || err != nil {
		t.Fatalf("acquired three of two slots: %v", err)
	}
	releases[0]()
	release, ok, err := s.StepSlot("step", 2)
	if !ok || err != nil {
		t.Fatalf("cannot acquire a released slot: %v", err)
	}
	release()
	releases[1]()
}

func TestConcurrentWriteFileIsAtomic(t *testing.T) {
	s := open(t)
	w := create(t, s, meta(), nil)
	defer w.Close()
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			for range 50 {
				if err := w.WriteFile(IdentityFile, bytes.Repeat([]byte{'0' + byte(i)}, 1000*(i+1))); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	b, err := w.ReadFile(IdentityFile, maxRecord)
	must(t, err)
	if want := bytes.Repeat(b[:1], 1000*int(b[0]-'0'+1)); !bytes.Equal(b, want) {
		t.Errorf("the file mixes several versions: %d bytes, begins with %q", len(b), b[:1])
	}
	if left, err := filepath.Glob(filepath.Join(s.Path(), incomingDir, w.Name(), ".*")); err != nil || len(left) > 0 {
		t.Errorf("temporary files: %v, %v", left, err)
	}
}
