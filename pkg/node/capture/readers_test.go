// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/pkg/util/sparse"
)

// Unused memory can cover chunks that were read ahead, and end anywhere in one.
func TestUnusedMemoryOfAnyLengthIsCopied(t *testing.T) {
	var want []byte
	entry, o := copyOwnMemory(t, minFromMemory, func(memory []byte) {
		_ = unix.Madvise(memory, unix.MADV_NOHUGEPAGE) // fails without huge pages
		rnd := rand.New(rand.NewPCG(1, 2))
		length := func() int { return (1 + rnd.IntN(1<<rnd.IntN(11))) * sparse.PageSize }
		for at := 0; at < len(memory); at += length() {
			for end := min(at+length(), len(memory)); at < end; at += 8 {
				binary.NativeEndian.PutUint64(memory[at:], uint64(at))
			}
		}
		want = memory
	})()
	if o.Truncated != "" || o.Error != "" || !bytes.Equal(core(t, entry)[corefiletest.MinSize:], want) {
		t.Errorf("outcome = %+v, want a complete core with the bytes of the memory", o)
	}
}

// slowMemory blocks a read of its first bytes until resume is closed. It has no bytes from the
// address end on.
type slowMemory struct {
	content []byte
	end     int64
	resume  chan struct{}
	reads   atomic.Int64
}

const slowStart = 1 << 30

func (s *slowMemory) ReadAt(b []byte, address int64) (int, error) {
	s.reads.Add(1)
	if address == slowStart {
		<-s.resume
	}
	if address >= s.end {
		return 0, io.EOF
	}
	return copy(b, s.content[address-slowStart:]), nil
}

// open returns the memory as that of a core with one segment, and the offset of the segment.
func (s *slowMemory) open(t *testing.T) (m *heldMemory, off int64) {
	t.Helper()
	size := uint64(len(s.content))
	b := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{{TID: 7}},
		Mappings: []corefiletest.Mapping{{Start: slowStart, Size: size, Bytes: s.content}},
	})
	missing := readerFunc(func(b []byte) (int, error) { clear(b); return len(b), nil })
	core, err := heldcore.Open(bytes.NewReader(b), int64(len(b)), heldcore.Process{
		Memory: s, Pages: missing,
		Mappings: []heldcore.Mapping{{Start: slowStart, End: slowStart + size, Kind: heldcore.Local}},
		Killed:   func() bool { return false },
	})
	must(t, err)
	m = &heldMemory{core: core, layout: core.Whole(int64(len(b))), cleanup: func() {}}
	t.Cleanup(m.close)
	return m, int64(len(b) - len(s.content))
}

// A file that is written out of order has gaps, which look like zeros after a kill.
func TestChunksAreReadAtOnceAndReturnedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := &slowMemory{content: corefiletest.Core(12*memoryChunk, 1), resume: make(chan struct{})}
		m, off := memory.open(t)
		readable := 6*memoryChunk - off
		memory.end = slowStart + readable
		var got []byte
		var err error
		go func() {
			for err == nil {
				var p heldcore.Piece
				p, err = m.next(off+int64(len(got)), time.Minute)
				got = append(got, p.Data...)
			}
		}()
		synctest.Wait()
		if n := memory.reads.Load(); n != memoryReaders || len(got) > 0 {
			t.Errorf("%d reads have begun and %d bytes were returned before the first read has ended, want %d and none",
				n, len(got), memoryReaders)
		}
		close(memory.resume)
		synctest.Wait()
		if err != corefile.ErrEnded || !bytes.Equal(got, memory.content[:readable]) {
			t.Errorf("next returns %d bytes and %v, want the %d before the end of the process and %v",
				len(got), err, readable, corefile.ErrEnded)
		}
	})
}
