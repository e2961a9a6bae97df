// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshots

import (
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
)

// subject describes a program with program.h.
type subject struct {
	source string
	// size is that of its memory in bytes. The words of the first used bytes contain their
	// addresses, and the others 0.
	size, used uint64
	// threads is the number of its permanent threads.
	threads int
	// rounds is true if the first word of each page contains a round of storm.c instead.
	rounds bool
	exact  bool
}

// Each of these programs fails, or exceeds a limit, if a snapshot forks it or reads memory that it
// has not used.
func TestProgramContinuesUnharmed(t *testing.T) {
	stacks := corestack(t)
	for name, s := range map[string]subject{
		"rewritten memory":        {source: "storm.c", size: 416 * unit, used: 416 * unit, threads: 33, rounds: true},
		"rewritten memory, exact": {source: "storm.c", size: 416 * unit, used: 416 * unit, threads: 33, rounds: true, exact: true},
		"pinned memory":           {source: "pinned.c", size: 300 * unit, used: 300 * unit, threads: 1},
		"unused shared memory":    {source: "sparse_shared.c", size: 1024 * unit, used: unit, threads: 1},
		"many threads":            {source: "many_threads.c", size: unit, used: unit, threads: 1 + 600*unit/mib},
		"closed connections":      {source: "epoll_close.c", size: 100 * unit, used: 100 * unit, threads: 1},
	} {
		t.Run(name, func(t *testing.T) { s.test(t, stacks) })
	}
}

// maxGrowth is the memory that a program may add by itself, such as for threads that have ended.
const maxGrowth = 8 * mib

// test takes a snapshot of the program in a container, and checks the program and the core.
func (s subject) test(t *testing.T, corestack string) {
	c := newContainer(t)
	p := c.start(t, compile(t, s.source, "-O2", fmt.Sprintf("-DUNIT=%dul", unit)))
	address, err := strconv.ParseUint(p.line(t), 0, 64)
	must(t, err)
	p.awaitWork(t)
	before := c.peak(t)

	path, result := p.snapshot(t, snapshottest.Options{Exact: s.exact, Corestack: corestack})

	p.awaitWork(t)
	if after := c.peak(t); after > before+maxGrowth {
		t.Errorf("the memory of the container rose from %d to %d MiB, want no change", before/mib, after/mib)
	}
	must(t, p.cmd.Process.Kill()) // it would slow down the checks
	if s.exact && result.Inexact {
		t.Error("the core is marked as inexact, want an exact one")
	}
	core := openCore(t, path)
	if n := len(core.Threads(pidLimit)); n < s.threads {
		t.Errorf("the core has %d threads, want at least %d", n, s.threads)
	}
	if rounds := s.checkMemory(t, core, address); !result.Inexact {
		checkOneMoment(t, rounds)
	}
}

func openCore(t *testing.T, path string) *corefile.Core {
	t.Helper()
	file, err := os.Open(path)
	must(t, err)
	t.Cleanup(func() { file.Close() })
	info, err := file.Stat()
	must(t, err)
	core, err := corefile.Open(file, info.Size())
	must(t, err)
	return core
}

// checkMemory compares each word of the memory in a core. It returns the rounds of the pages.
func (s subject) checkMemory(t *testing.T, core *corefile.Core, address uint64) (rounds []uint64) {
	t.Helper()
	const page = 4096
	block := make([]byte, unit)
	for start := address; start < address+s.size; start += unit {
		must(t, core.ReadMemory(block, start))
		for i := uint64(0); i < unit; i += 8 {
			got := binary.NativeEndian.Uint64(block[i:])
			want := start + i
			if start >= address+s.used {
				want = 0
			}
			if s.rounds && i%page == 0 {
				rounds = append(rounds, got)
			} else if got != want {
				t.Fatalf("the core has %#x at byte %d of the memory, want %#x", got, start+i-address, want)
			}
		}
	}
	return rounds
}

// checkOneMoment checks that the pages of storm.c are from one moment. Its threads wait for each
// other after each round.
func checkOneMoment(t *testing.T, rounds []uint64) {
	t.Helper()
	if len(rounds) > 0 && slices.Max(rounds)-slices.Min(rounds) > 1 {
		t.Errorf("the core has pages of the rounds %d to %d, want at most two rounds or the mark \"inexact\"",
			slices.Min(rounds), slices.Max(rounds))
	}
}
