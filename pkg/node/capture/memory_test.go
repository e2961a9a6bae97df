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
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/sparse"
)

// copyOwnMemory maps size bytes, which fill initializes. It returns a function that copies them as
// the core of a process, of which the stream has only the headers and notes.
func copyOwnMemory(t testing.TB, size int, fill func(memory []byte)) func() (*spool.Writer, spool.Outcome) {
	memory, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	must(t, err)
	t.Cleanup(func() { must(t, unix.Munmap(memory)) })
	fill(memory)
	head := corefiletest.Header(corefiletest.MinSize + int64(size))
	const address = 64 + 56 + 16 // p_vaddr of the second program header; see elf(5)
	binary.LittleEndian.PutUint64(head[address:], uint64(uintptr(unsafe.Pointer(&memory[0]))))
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
		t.Errorf("%+v", o)
	}
	if got := core(t, entry); !bytes.Equal(got[corefiletest.MinSize:], want) {
		t.Error("the core differs")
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
			b.Fatalf("%+v", o)
		}
		must(b, entry.Discard())
	}
}

// heldCore returns a core with size bytes of memory, which are read from the given file.
func heldCore(t *testing.T, size int, memory io.ReaderAt) (b []byte, core *corefile.HeldCore) {
	t.Helper()
	b = corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{{TID: 7}},
		Mappings: []corefiletest.Mapping{{Start: 0x10000, Size: uint64(size), Bytes: make([]byte, size)}},
	})
	core, err := corefile.OpenHeldCore(bytes.NewReader(b), int64(len(b)), corefile.HeldProcess{
		ProcessMemory: corefile.ProcessMemory{Memory: memory, Pages: bytes.NewReader(nil)},
		Local:         func(uint64) bool { return true }, Killed: func() bool { return false },
	})
	must(t, err)
	return b, core
}

// readerFunc is a file with the same content everywhere.
type readerFunc func([]byte) (int, error)

func (r readerFunc) ReadAt(b []byte, _ int64) (int, error) { return r(b) }

// The kernel removes the memory of a process after its release.
func TestMemoryOfReleasedProcessIsNotCopied(t *testing.T) {
	const size = 1 << 16
	s, _ := newSession(t)
	transfer := newTransfer(s, keep)
	defer transfer.head.Close()
	var complete []byte
	transfer.memory = newHeldMemory(transfer, func() {})
	complete, transfer.memory.core = heldCore(t, size, readerFunc(func(b []byte) (int, error) {
		transfer.release()
		return len(b), nil
	}))
	_, _ = transfer.head.Write(complete)
	transfer.position = int64(len(complete) - size)
	if b, err := transfer.readMemory(); len(b) != 0 || err == nil {
		t.Errorf("%d bytes, %v", len(b), err)
	}
}

// A process that shares the memory can map another file while it is read.
func TestP6_BlockedMemoryEndsTheCopyAndKeepsItsSlot(t *testing.T) {
	const size = 1 << 16
	synctest.Test(t, func(t *testing.T) {
		blocked := make(chan struct{})
		released := false
		m := newHeldMemory(nil, func() { released = true })
		var b []byte
		b, m.core = heldCore(t, size, readerFunc(func([]byte) (int, error) { <-blocked; return 0, os.ErrClosed }))
		got, err := m.next(int64(len(b)-size), time.Second)
		if len(got) != 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%d, %v", len(got), err)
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
