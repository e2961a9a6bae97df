// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/required"
)

// add adds a finished entry with a core.
func add(t *testing.T, s *Spool, m *Meta, core string, o Outcome) (dir string) {
	t.Helper()
	w := create(t, s, m, []byte(core))
	must(t, w.Finish(o))
	return filepath.Join(s.ReadyPath(), w.Name())
}

// reopen opens the path of a spool again, as the next program does.
func reopen(t *testing.T, s *Spool) (next *Spool, unsafe []string) {
	t.Helper()
	next, err := Open(s.Path())
	must(t, err)
	t.Cleanup(func() { next.Close() })
	unsafe, err = Unsafe(s.Path())
	must(t, err)
	return next, unsafe
}

// repair makes a spool writable for all, and returns the new one with the number of its dumps.
func repair(t *testing.T, s *Spool) (next *Spool, dumps int) {
	t.Helper()
	must(t, os.Chmod(s.Path(), 0o777))
	next, unsafe := reopen(t, s)
	dumps, err := next.RecoverUnsafe(unsafe[0])
	must(t, err)
	if _, unsafe = reopen(t, next); len(unsafe) > 0 {
		t.Errorf("%q remain, want no unsafe spool", unsafe)
	}
	return next, dumps
}

type recovered struct {
	*Meta
	*Outcome
}

// untrusted returns the ready entries by their cores. It checks that they grant nothing.
func untrusted(t *testing.T, s *Spool) map[string]recovered {
	t.Helper()
	all := map[string]recovered{}
	for _, name := range ready(t, s) {
		e, err := s.Entry(name)
		must(t, err)
		m, metaErr := e.Meta()
		o, outcomeErr := e.Outcome()
		core, coreErr := e.ReadFile(CoreFile, 1<<20)
		files, _, err := e.walk(".")
		must(t, errors.Join(metaErr, outcomeErr, coreErr, err, e.Close()))
		if !m.Untrusted || !m.Privileged() || podHashOf(name) != "none" || m.CrashTime > time.Now().UnixNano() {
			t.Errorf("%s has %+v, want an untrusted, privileged crash of no pod, and no time in the future", name, m)
		}
		if o.Answered || o.Size != int64(len(core)) || len(files) != 3 {
			t.Errorf("%s has %+v and the files %q, want no decision, the size of its core, and no further files", name, o, files)
		}
		if _, twice := all[string(core)]; twice {
			t.Errorf("two entries have the core %.20q", core)
		}
		all[string(core)] = recovered{m, o}
	}
	return all
}

func TestReadableSpoolKeepsEverything(t *testing.T) {
	for _, mode := range []fs.FileMode{0o755, 0o701, 0o500} {
		s := open(t)
		add(t, s, meta(), "core", Outcome{Size: 4})
		dirs := []string{s.ReadyPath(), s.Path()}
		for who, use := range map[string]func(){"Open": func() { reopen(t, s) },
			"CheckReplaced": func() { must(t, s.CheckReplaced()) }} {
			for _, dir := range dirs {
				must(t, os.Chmod(dir, mode))
			}
			use()
			for _, dir := range dirs {
				if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
					t.Errorf("%s leaves %s with the mode %v; want 0700", who, dir, mode)
				}
			}
		}
		if next, unsafe := reopen(t, s); len(unsafe) > 0 || len(ready(t, next)) != 1 {
			t.Errorf("after the mode %v, the spool has %q, and %q are unsafe; want its entry", mode, ready(t, next), unsafe)
		}
	}
}

func TestWritableSpoolIsReplacedOnce(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *Spool) error{
		"mode":                func(_ *testing.T, s *Spool) error { return os.Chmod(s.Path(), 0o777) },
		"mode of a directory": func(_ *testing.T, s *Spool) error { return os.Chmod(s.Path()+"/aside", 0o720) },
		"owner": func(t *testing.T, s *Spool) error {
			required.Root(t, "only root can change an owner")
			return os.Chown(s.Path(), 1000, 1000)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t)
			add(t, s, meta(), "core", Outcome{Size: 4})
			must(t, change(t, s))
			if err := s.CheckReplaced(); !errors.Is(err, ErrReplaced) {
				t.Errorf("CheckReplaced = %v, want ErrReplaced", err)
			}
			var crashes sync.WaitGroup
			for range 8 {
				crashes.Go(func() {
					next, _ := reopen(t, s)
					add(t, next, meta(), "later", Outcome{Size: 5})
				})
			}
			crashes.Wait()
			if next, unsafe := reopen(t, s); len(unsafe) != 1 || len(ready(t, next)) != 8 || len(ready(t, s)) != 1 {
				t.Errorf("%q are unsafe, and the new spool has %d entries; want one, and the 8 later ones", unsafe, len(ready(t, next)))
			}
		})
	}
}

// A running node handler would otherwise be ready while corepipe refuses each crash.
func TestRunningSpoolNoticesWhatOpenRefuses(t *testing.T) {
	for _, name := range append([]string{""}, allDirs...) {
		s := open(t)
		dir := filepath.Join(s.Path(), name)
		must(t, errors.Join(os.Rename(dir, dir+".moved"), os.Symlink(dir+".moved", dir)))
		if _, err := Open(s.Path()); !errors.Is(err, ErrUnsafe) || !errors.Is(s.CheckReplaced(), ErrReplaced) {
			t.Errorf("with a link at %s, Open = %v and CheckReplaced = %v; want ErrUnsafe and ErrReplaced",
				dir, err, s.CheckReplaced())
		}
	}
}

func TestReadOnlySpoolIsNoticed(t *testing.T) {
	required.Root(t, "needs root to mount a file system")
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
		required.Missing(t, "mounting requires root: "+err.Error())
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	s, err := Open(dir + "/spool")
	must(t, err)
	defer s.Close()
	must(t, s.CheckWritable())
	must(t, unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	if err := s.CheckWritable(); !errors.Is(err, unix.EROFS) {
		t.Errorf("CheckWritable = %v, want EROFS", err)
	}
}

func TestUnsafeSpoolHasNoState(t *testing.T) {
	s := open(t)
	must(t, s.State(Pods).Save("forged"))
	must(t, os.Chmod(s.Path(), 0o777))
	var got string
	if found, err := s.State(Pods).Load(&got); found || !errors.Is(err, ErrUnsafe) ||
		!errors.Is(s.State(Pods).Save(""), ErrUnsafe) {
		t.Errorf("Load = %q, %v; want ErrUnsafe, also from Save", got, err)
	}
	next, _ := repair(t, s)
	if found, err := next.State(Pods).Load(&got); found || err != nil {
		t.Errorf("the new spool has the state %q, %v; want none", got, err)
	}
}

func TestRecoverUnsafeKeepsEachDumpAndNothingElse(t *testing.T) {
	s := open(t)
	pod := meta()
	pod.Cgroup, pod.ForbidsCores = "0::/kubepods/pod0d5f3b5c-5d0a-4f0e-9d3b-000000000001", true
	dir := add(t, s, pod, "whole", Outcome{Size: 99, Answered: true})
	must(t, os.WriteFile(filepath.Join(dir, IdentityFile), []byte("{}"), 0o600))
	add(t, s, meta(), "truncated", Outcome{Truncated: ReasonNoSpace})
	add(t, s, &Meta{Mode: "forged", CrashTime: time.Now().Add(time.Hour).UnixNano()}, "future", Outcome{})
	add(t, s, nil, "without meta", Outcome{})
	must(t, s.Quarantine(filepath.Base(add(t, s, nil, "quarantined", Outcome{})), "damaged"))
	file := meta()
	file.Mode, file.Collected = "file", &Collected{PodUID: "u1", Format: "hprof", Version: "1"}
	add(t, s, file, "heap dump", Outcome{})
	add(t, s, file, "same version", Outcome{})
	short := corefiletest.Core(8000, 1)[:6000]
	must(t, create(t, s, meta(), short).Close())
	// These are not dumps.
	must(t, create(t, s, file, []byte("unfinished copy")).Close())
	must(t, create(t, s, meta(), nil).Finish(Outcome{Suppressed: ReasonRateLimit}))
	add(t, s, meta(), "suppressed", Outcome{Suppressed: ReasonUlimit})
	must(t, os.WriteFile(filepath.Join(add(t, s, meta(), "stored", Outcome{}), storedFile), []byte("9"), 0o600))

	next, dumps := repair(t, s)
	got := untrusted(t, next)
	want := map[string]Reason{
		"whole": "", "truncated": ReasonNoSpace, "future": "", "without meta": "", "quarantined": "", "heap dump": "",
		"same version": "", string(short): ReasonAbandoned,
	}
	if !maps.EqualFunc(got, want, func(r recovered, reason Reason) bool { return r.Truncated == reason }) ||
		dumps != len(want) {
		t.Fatalf("%d dumps are moved: %.20q; want those of %.20q", dumps, slices.Collect(maps.Keys(got)), want)
	}
	if m := got["whole"].Meta; m.Cgroup != pod.Cgroup || !m.ForbidsCores || got["heap dump"].Collected.Format != "hprof" {
		t.Errorf("the crash is %+v, want its cgroup for the opt-out and its hard limit, and the format of the heap dump", m)
	}
	if got["without meta"].StartTime == got["quarantined"].StartTime || got["future"].Mode != ModePipe {
		t.Error("two dumps without a meta.json have the same ID, or a forged mode stays")
	}
}

func TestRecoverUnsafeWaitsForWriters(t *testing.T) {
	s := open(t)
	add(t, s, meta(), "finished", Outcome{})
	w := create(t, s, meta(), []byte("begin"))
	must(t, os.Chmod(s.Path(), 0o777))
	next, unsafe := reopen(t, s)
	if dumps, err := next.RecoverUnsafe(unsafe[0]); dumps != 1 || !errors.Is(err, ErrWriting) {
		t.Errorf("RecoverUnsafe = %d, %v; want the finished dump, and ErrWriting", dumps, err)
	}
	must(t, errors.Join(w.WriteFile(CoreFile, []byte("begin and end")), w.Finish(Outcome{})))
	_, err := next.RecoverUnsafe(unsafe[0])
	must(t, err)
	if got := untrusted(t, next); len(got) != 2 || got["begin and end"].Meta == nil {
		t.Errorf("the cores are %q, want both whole", slices.Collect(maps.Keys(got)))
	}
}

func TestRecoverUnsafeFollowsNoLinks(t *testing.T) {
	s, other := open(t), open(t)
	entry := add(t, other, meta(), "other", Outcome{})
	linked := add(t, s, meta(), "linked", Outcome{})
	must(t, errors.Join(
		os.Remove(linked+"/core"), os.Symlink(entry+"/core", linked+"/core"),
		os.Symlink(entry, s.ReadyPath()+"/1-link"),
		os.Remove(s.Path()+"/incoming"), os.Symlink(other.ReadyPath(), s.Path()+"/incoming"),
		os.Remove(s.Path()+"/aside"), unix.Mkfifo(s.Path()+"/aside", 0o600),
		os.Symlink(other.Path(), s.Path()+".unsafe-1"), os.Mkdir(s.Path()+".unsafe-copy", 0o700),
	))
	if next, dumps := repair(t, s); dumps != 0 || len(ready(t, next)) != 0 {
		t.Errorf("%d dumps are moved, want none", dumps)
	}
	if core, err := os.ReadFile(entry + "/core"); err != nil || string(core) != "other" {
		t.Errorf("the other spool has the core %q, %v; want it unchanged", core, err)
	}
}

const repairerEnv = "SPOOL_TEST_REPAIRER"

// repairUntilKilled repairs a spool, and kills this process at the sync with the number in its
// argument. A sync follows each step.
func repairUntilKilled(dir string) {
	left, err := strconv.Atoi(os.Args[1])
	check(err)
	fsync = func(*os.File) error {
		if left--; left < 0 {
			check(unix.Kill(os.Getpid(), unix.SIGKILL))
			select {}
		}
		return nil
	}
	s, err := Open(dir)
	check(err)
	unsafe, err := Unsafe(dir)
	check(err)
	_, err = s.RecoverUnsafe(unsafe[0])
	check(err)
	os.Exit(0)
}

func TestKilledRepairLosesAndRepeatsNoDump(t *testing.T) {
	core := corefiletest.Core(8000, 1)
	file := meta()
	file.Mode, file.Collected = "file", &Collected{Format: "hprof"}
	kills := 0
	for killed := true; killed; kills++ {
		s := open(t)
		add(t, s, meta(), string(core), Outcome{})
		add(t, s, file, "heap dump", Outcome{})
		must(t, os.Chmod(s.Path(), 0o777))
		cmd := exec.Command("/proc/self/exe", strconv.Itoa(kills))
		cmd.Env = []string{repairerEnv + "=" + s.Path()}
		out, err := cmd.CombinedOutput()
		if killed = err != nil; killed && err.Error() != "signal: killed" {
			t.Fatalf("the repair ends with %v: %s", err, bytes.TrimSpace(out))
		}
		next, unsafe := reopen(t, s)
		_, err = next.Recover()
		must(t, err)
		for _, path := range unsafe {
			_, err = next.RecoverUnsafe(path)
			must(t, err)
		}
		got := untrusted(t, next)
		usage, err := next.Usage()
		must(t, err)
		if usage.Entries != 2 || got["heap dump"].Meta == nil || got[string(core)].Meta == nil ||
			got[string(core)].Truncated != "" {
			t.Fatalf("after a kill at sync %d, %d entries have the cores %.20q; want both, whole",
				kills, usage.Entries, slices.Collect(maps.Keys(got)))
		}
	}
	if kills < 10 {
		t.Errorf("only %d kills have hit the repair", kills)
	}
}
