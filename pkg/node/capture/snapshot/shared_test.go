// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
)

// takeWave takes an exact snapshot of wave.c. It fails the test if the core is marked as exact,
// but its shared memory is from different moments.
func takeWave(t *testing.T, program, writer string) taken {
	t.Helper()
	p := start(t, program, writer)
	defer p.stop()
	var address, pages uint64
	_, err := fmt.Fscan(p.out, &address, &pages)
	must(t, err)
	s := p.take(t, snapshottest.Options{Exact: true})
	var rounds []uint64
	word := make([]byte, 8)
	for page := range pages {
		must(t, s.core.ReadMemory(word, address+page*4096))
		rounds = append(rounds, binary.LittleEndian.Uint64(word))
	}
	rounds = slices.Compact(rounds)
	if !s.Inexact && len(rounds) > 1 && !slices.Equal(rounds[1:], []uint64{rounds[0] - 1}) {
		t.Fatalf("the exact core has pages of the rounds %v, want one round, and then at most the one before", rounds)
	}
	return s
}

func TestSharedMemoryWithoutAnotherWriterIsExact(t *testing.T) {
	program := compile(t, "wave.c")
	for _, writer := range []string{"none", "thread"} {
		if s := takeWave(t, program, writer); s.Inexact || s.OnlyPrivateExact {
			t.Errorf("with the writer %q, the core is %+v, want an exact one", writer, s.Result.Result)
		}
	}
}

func TestSharedMemoryThatAnotherProcessWritesIsNotExact(t *testing.T) {
	program := compile(t, "wave.c")
	for range 20 { // on a busy machine, the writer may not run during a stop
		if s := takeWave(t, program, "process"); s.Inexact && s.OnlyPrivateExact && s.Cut == nil {
			return
		}
	}
	t.Error("no core has the mark that only its private memory is exact, want a complete one with it")
}
