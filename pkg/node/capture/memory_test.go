// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/util/sparse"
)

// mapOwnMemory maps size bytes, which fill initializes. It returns the headers and notes of a core
// that has only this memory.
func mapOwnMemory(t testing.TB, size int, fill func(memory []byte)) (head []byte) {
	memory, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	must(t, err)
	t.Cleanup(func() { must(t, unix.Munmap(memory)) })
	fill(memory)
	head = corefiletest.Header(corefiletest.MinSize + int64(size))
	const address = 64 + 56 + 16 // p_vaddr of the second program header; see elf(5)
	binary.LittleEndian.PutUint64(head[address:], uint64(uintptr(unsafe.Pointer(&memory[0]))))
	return head
}

// copyOwnMemory returns a function that copies the memory of mapOwnMemory as the core of a process,
// of which the stream has only the headers and notes.
func copyOwnMemory(t testing.TB, size int, fill func(memory []byte)) func() (*spool.Writer, spool.Outcome) {
	head := mapOwnMemory(t, size, fill)
	return func() (*spool.Writer, spool.Outcome) {
		s, w := newSession(t)
		s.Process = open(t, os.Getpid())
		s.FromMemory = true
		s.Config.MaxSize = 2 << 30
		s.Config.MaxConcurrent = 1
		send(w, bytes.NewReader(head))
		return s.Entry, s.copyCore(t.Context(), keep)
	}
}

func TestCoreIsCopiedFromTheMemory(t *testing.T) {
	const size, hole = minFromMemory + 3*sparse.PageSize, 7 * memoryChunk
	var want []byte
	entry, o := copyOwnMemory(t, size, func(memory []byte) {
		copy(memory, corefiletest.Core(size, 1))
		clear(memory[hole+sparse.PageSize : 3*hole])
		want = memory
	})()
	if o.Size != corefiletest.MinSize+size || o.Truncated != "" || o.Error != "" {
		t.Errorf("outcome = %+v, want a complete core of %d bytes and no error", o, corefiletest.MinSize+size)
	}
	if got := core(t, entry); !bytes.Equal(got[corefiletest.MinSize:], want) {
		t.Error("the core differs")
	}
}

// The process has no mapping for the first and the last segment. They follow the other memory.
func TestCoreWithoutGapsHasThePagesThatOnlyTheKernelCanRead(t *testing.T) {
	const size, page = 104 << 20, sparse.PageSize
	var memory []byte
	mapOwnMemory(t, size, func(m []byte) { copy(m, "first"); copy(m[size-page:], "last"); memory = m })
	content := make([]byte, size) // reading the memory would map its pages
	copy(content, "first")
	copy(content[size-page:], "last")
	mappings := []corefiletest.Mapping{
		{Start: 0x10000, Size: page, Bytes: bytes.Repeat([]byte("low."), page/4)},
		{Start: uint64(uintptr(unsafe.Pointer(&memory[0]))), Size: size, Bytes: content},
		{Start: 1 << 60, Size: page, Bytes: bytes.Repeat([]byte("high"), page/4)},
	}
	s, w := newSession(t)
	s.Process = open(t, os.Getpid())
	s.Config.MaxConcurrent = 1
	send(w, bytes.NewReader(corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{{TID: 7}}, Mappings: mappings,
	})))
	o := s.copyCore(t.Context(), keep)
	if o.Truncated != "" || o.Error != "" || o.Size != o.PromisedSize || o.Size > size/4 {
		t.Fatalf("outcome = %+v, want a complete core without its gap", o)
	}
	file, err := corefile.Open(bytes.NewReader(core(t, s.Entry)), o.Size)
	must(t, err)
	for _, m := range mappings {
		got := make([]byte, m.Size)
		if err := file.ReadMemory(got, m.Start); err != nil || !bytes.Equal(got, m.Bytes) {
			t.Errorf("the memory at %#x begins with %q, want %q and the same rest; %v", m.Start, got[:8], m.Bytes[:8], err)
		}
	}
}

func BenchmarkCaptureFromMemory(b *testing.B) {
	const size = 1 << 30
	capture := copyOwnMemory(b, size, func(memory []byte) {
		_, _ = rand.NewChaCha8([32]byte{}).Read(memory) // never fails
	})
	b.SetBytes(size)
	for b.Loop() {
		entry, o := capture()
		if o.Size < size {
			b.Fatalf("outcome = %+v, want at least %d bytes", o, size)
		}
		must(b, entry.Discard())
	}
}

// newHeldMemory returns the memory of a core with one segment, which is read from the given file.
// off is the offset of the segment.
func newHeldMemory(t *testing.T, memory io.ReaderAt, cleanup func()) (m *heldMemory, off int64) {
	t.Helper()
	const address, size = 0x10000, 1 << 16
	b := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{{TID: 7}},
		Mappings: []corefiletest.Mapping{{Start: address, Size: size, Bytes: make([]byte, size)}},
	})
	core, err := heldcore.Open(bytes.NewReader(b), int64(len(b)), heldcore.Process{
		Memory: memory, Pages: bytes.NewReader(make([]byte, size)),
		Mappings: []heldcore.Mapping{{Start: address, End: address + size, Kind: heldcore.Local}},
		Killed:   func() bool { return false },
	})
	must(t, err)
	return &heldMemory{core: core, layout: core.Whole(int64(len(b))), cleanup: cleanup}, int64(len(b) - size)
}

// readerFunc is a file with the same content everywhere.
type readerFunc func([]byte) (int, error)

func (r readerFunc) ReadAt(b []byte, _ int64) (int, error) { return r(b) }

// The kernel removes the memory of a process after its release.
func TestMemoryOfReleasedProcessIsNotCopied(t *testing.T) {
	s, _ := newSession(t)
	transfer := newTransfer(s, keep)
	defer transfer.head.Close()
	transfer.core = &sparse.Writer{}
	transfer.memory, transfer.core.Size = newHeldMemory(t, readerFunc(func(b []byte) (int, error) {
		transfer.release()
		return len(b), nil
	}), func() {})
	if p, err := transfer.readMemory(); p.Size() != 0 || err == nil {
		t.Errorf("readMemory returns %d bytes and %v, want an error", p.Size(), err)
	}
}

// A process that shares the memory can map another file while it is read.
func TestP6_BlockedMemoryEndsTheCopyAndKeepsItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		blocked := make(chan struct{})
		released := false
		m, off := newHeldMemory(t, readerFunc(func([]byte) (int, error) { <-blocked; return 0, os.ErrClosed }), func() { released = true })
		if got, err := m.next(off, time.Second); got.Size() != 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("next returns %d bytes and %v, want a timeout", got.Size(), err)
		}
		m.close()
		synctest.Wait()
		if released {
			t.Error("the slot of a blocked thread was released")
		}
		close(blocked)
		synctest.Wait()
		if !released {
			t.Error("the slot was not released")
		}
	})
}
