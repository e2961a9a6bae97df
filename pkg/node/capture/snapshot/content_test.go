// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture/snapshot"
	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
	"example.io/coredump/pkg/node/linux/osthread"
	"example.io/coredump/test/kerneltest"
)

// The program crashes after the snapshot, so that the kernel writes a core of the same memory.
func TestCoreHasTheMemoryThatTheKernelDumps(t *testing.T) {
	program := compile(t, "kinds.c")
	for filter, want := range map[string]string{
		"0x33": "CHANGED DONTFORK INACCESSIBLE LATER PRIVATE SHARED",
		"0x3f": "CHANGED DONTFORK FILE INACCESSIBLE LATER PRIVATE SHARED",
		"0x31": "CHANGED DONTFORK INACCESSIBLE LATER PRIVATE",
		"0x2":  "SHARED",
		"0":    "",
	} {
		t.Run(filter, func(t *testing.T) {
			dir := kerneltest.Dir(t)
			kerneltest.Configure(t, dir+"/core.%p", "0")
			p := start(t, program, dir)
			pid := p.Process.Pid
			must(t, os.WriteFile(fmt.Sprintf("/proc/%d/coredump_filter", pid), []byte(filter), 0))
			must(t, unix.Prlimit(pid, unix.RLIMIT_CORE, &unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}, nil))
			p.waitFor(t, "State", "S")
			s := p.take(t, snapshottest.Options{Exact: true})
			if got := s.marks(t); got != want || s.Inexact {
				t.Errorf("the core contains %q and is inexact: %t; want %q in an exact one", got, s.Inexact, want)
			}
			maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
			must(t, err)
			must(t, p.Process.Signal(unix.SIGSEGV))
			_ = p.Wait()
			kernel := openCore(t, fmt.Sprintf("%s/core.%d", dir, pid))
			ours := make([]byte, os.Getpagesize())
			theirs := slices.Clone(ours)
			different := 0
			for _, g := range kernel.Segments() {
				if regexp.MustCompile(fmt.Sprintf(`(?m)^%x-.*\[(vvar|vsyscall)`, g.Start)).Match(maps) {
					continue // memory of the kernel
				}
				for at := g.Start; at < g.End; at += uint64(len(ours)) {
					clear(ours)
					clear(theirs)
					_ = s.core.ReadMemory(ours, at) // omitted memory counts as zeros
					_ = kernel.ReadMemory(theirs, at)
					if !bytes.Equal(ours, theirs) {
						t.Logf("the page at %#x differs", at)
						different++
					}
				}
			}
			// The kernel writes the number of the CPU into the thread; see rseq(2).
			if different > 1 || !slices.Equal(s.core.Mappings(), kernel.Mappings()) {
				t.Errorf("%d pages differ from the core of the kernel, or the files:\n%v, want\n%v", different, s.core.Mappings(), kernel.Mappings())
			}
		})
	}
}

// duringCopy returns options that call f when some of the memory of a filled program is copied.
func duringCopy(f func()) snapshottest.Options {
	called := false
	return snapshottest.Options{Exact: true, Check: func() error {
		if !called {
			called = true
			f()
		}
		return nil
	}}
}

func TestCoreHasChangesDuringTheCopy(t *testing.T) {
	program := compile(t, "kinds.c")
	for change, want := range map[string]string{
		"exclude":  "CHANGED DONTFORK INACCESSIBLE PRIVATE SHARED",
		"unmap":    "CHANGED DONTFORK INACCESSIBLE PRIVATE SHARED",
		"free":     "CHANGED DONTFORK INACCESSIBLE PRIVATE SHARED",
		"allocate": "CHANGED DONTFORK INACCESSIBLE LATER NEW PRIVATE SHARED",
		"threads":  "CHANGED DONTFORK INACCESSIBLE LATER PRIVATE SHARED", // the head grows
	} {
		p := start(t, program, t.TempDir())
		p.order(t, "fill")
		s := p.take(t, duringCopy(func() { p.order(t, change); p.waitFor(t, "State", "S") }))
		if got := s.marks(t); got != want || s.Inexact || s.Cut != nil {
			t.Errorf("%s: the core contains %q and is %+v; want %q in an exact one", change, got, s.Result.Result, want)
		}
		s.compareWith(t, p)
		p.stop()
	}
}

// compareWith checks that the core has the memory of a program that waits.
func (s taken) compareWith(t *testing.T, p *target) {
	t.Helper()
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", p.Process.Pid))
	must(t, err)
	defer memory.Close()
	for _, g := range s.core.Segments() {
		ours := make([]byte, min(g.Size, 1<<20))
		theirs := slices.Clone(ours)
		if g.Size == 0 || s.core.ReadMemory(ours, g.Start) != nil && s.Cut != nil {
			continue
		}
		_, err := memory.ReadAt(theirs, int64(g.Start))
		must(t, err)
		if bytes.Equal(ours, theirs) {
			continue
		}
		different := 0
		for i := range ours {
			if ours[i] != theirs[i] {
				different++
			}
		}
		if different > 8 { // see rseq(2)
			t.Errorf("%d bytes of the segment at %#x differ from the process", different, g.Start)
		}
	}
}

// Without a second stop, it is unknown what the program has excluded.
func TestCoreOfEndedProcessLacksMemoryThatItExcludedLast(t *testing.T) {
	program := compile(t, "kinds.c")
	for _, change := range []string{"exclude", "forbid"} {
		p := start(t, program, t.TempDir())
		p.order(t, "fill")
		o := duringCopy(p.stop)
		o.AfterBegin = func() { p.order(t, change) }
		if got := p.take(t, o).marks(t); strings.Contains(got, "LATER") {
			t.Errorf("%s: the core contains %q, which includes the excluded memory", change, got)
		}
	}
}

// A debugger prevents the second stop here. On a busy node, its time limit can do the same.
func TestCoreKeepsItsMemoryIfTheSecondStopFails(t *testing.T) {
	p := start(t, compile(t, "kinds.c"), t.TempDir())
	attach := func() {
		p.order(t, "exclude")
		attached := make(chan error)
		go osthread.Run(func() {
			attached <- unix.PtraceSeize(p.Process.Pid)
			<-t.Context().Done()
		})
		must(t, <-attached)
	}
	s := p.take(t, snapshottest.Options{AfterBegin: attach})
	const want = "CHANGED DONTFORK INACCESSIBLE PRIVATE SHARED"
	if got := s.marks(t); got != want || !s.Inexact {
		t.Errorf("the core contains %q and is inexact: %t; want %q in an inexact one", got, s.Inexact, want)
	}
}

func TestProgramCanForbidDumpsDuringTheCopy(t *testing.T) {
	p := start(t, compile(t, "kinds.c"), t.TempDir())
	p.order(t, "fill")
	_, err := snapshottest.Take(t.Context(), p.Process.Pid, filepath.Join(t.TempDir(), "core"), duringCopy(func() { p.order(t, "forbid") }))
	if !errors.Is(err, snapshot.ErrNoCore) {
		t.Errorf("got %v, want %v", err, snapshot.ErrNoCore)
	}
}

func TestReservedMemoryNeedsNoSpace(t *testing.T) {
	p := start(t, compile(t, "kinds.c"), t.TempDir())
	p.order(t, "reserve")
	s := p.take(t, snapshottest.Options{Exact: true, Limit: 1 << 30})
	if s.Size > 64<<20 || s.Cut != nil {
		t.Fatalf("got %+v, want a complete core of at most 64 MiB", s.Result.Result)
	}
	if got := s.marks(t); !strings.Contains(got, "RESERVED") {
		t.Errorf("the core contains %q, but not the page that is used", got)
	}
}

func TestExactCoreIsOfOneMoment(t *testing.T) {
	p := start(t, compile(t, "invariant.c"))
	var address, pages uint64
	_, err := fmt.Fscan(p.out, &address, &pages)
	must(t, err)
	for _, exact := range []bool{true, true, false} {
		s := p.take(t, snapshottest.Options{Exact: exact})
		sum := int64(0)
		word := make([]byte, 8)
		for page := range pages {
			must(t, s.core.ReadMemory(word, address+page*4096))
			sum += int64(binary.LittleEndian.Uint64(word))
		}
		if exact && s.Inexact || !s.Inexact && sum != 0 && sum != 1 {
			t.Errorf("the accounts have the sum %d in the core %+v; want 0 or 1 in an exact core", sum, s.Result.Result)
		}
	}
}

func TestCoreHasAllThreadsWithTheirIDs(t *testing.T) {
	p := start(t, compile(t, "difficult.c"), "1000")
	s := p.take(t, snapshottest.Options{Exact: true})
	p.running(t)
	if s.Size > 160<<20 {
		t.Errorf("the core has %d MiB, want at most 160: the stacks are mostly unused", s.Size>>20)
	}
	var got []string
	for _, thread := range s.core.Threads(2000) {
		if got = append(got, strconv.FormatInt(thread.TID, 10)); thread.SP == 0 {
			t.Errorf("thread %d has no stack pointer", thread.TID)
		}
	}
	dir, err := os.Open(fmt.Sprintf("/proc/%d/task", p.Process.Pid))
	must(t, err)
	defer dir.Close()
	want, err := dir.Readdirnames(0)
	must(t, err)
	if !slices.Equal(got, want) || len(got) != 1000 {
		t.Errorf("the core has the threads %v, want %v", got, want)
	}
}
