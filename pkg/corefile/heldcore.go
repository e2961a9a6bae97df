// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile

import (
	"cmp"
	"debug/elf"
	"io"
	"math"
	"slices"
)

// maxVDSO is more than the size of a vDSO in bytes; see vdso(7).
const maxVDSO = 256 << 10

// HeldProcess is a process that the kernel holds while it writes the core.
type HeldProcess struct {
	ProcessMemory
	// Local reports whether the memory at an address belongs to a file on a file system that does
	// not block readers.
	Local func(address uint64) bool
	// Killed reports whether the process has received SIGKILL. The kernel then ends the core, and
	// can remove memory of the process.
	Killed func() bool
}

// HeldCore reads the core of a held process from its memory. That takes less time than to read the
// core that the kernel writes.
type HeldCore struct {
	process HeldProcess
	core    *Core
	memory  []Segment // with content, in the order of the core
}

// OpenHeldCore reads the headers and notes of a core, which are its first size bytes.
func OpenHeldCore(core io.ReaderAt, size int64, process HeldProcess) (*HeldCore, error) {
	h := &HeldCore{process: process, core: &Core{file: core, size: size}}
	if err := h.core.readHead(); err != nil {
		return nil, err
	}
	h.memory = slices.DeleteFunc(h.core.Segments(), func(s Segment) bool { return s.Size == 0 })
	slices.SortFunc(h.memory, func(a, b Segment) int { return cmp.Compare(a.Offset, b.Offset) })
	return h, nil
}

// Read reads at most len(b) bytes from an offset of the core on, and returns their number. They are
// the bytes that the kernel writes; see dump_user_range in fs/coredump.c. Read returns 0 if only
// the kernel can read the next byte.
//
// The exception is [vvar], where the kernel keeps its clock and the state of its random numbers for
// the vDSO. Linux 6.18 writes zeros for it, and 7.3 the current values. Read returns zeros for the
// pages that the process has not used, because only the kernel can load them.
func (h *HeldCore) Read(b []byte, off int64) int {
	i, found := slices.BinarySearchFunc(h.memory, off, func(s Segment, off int64) int { return cmp.Compare(s.Offset, off) })
	if !found {
		i--
	}
	if i < 0 || off-h.memory[i].Offset >= h.memory[i].Size {
		return 0 // not a part of the memory
	}
	s := &h.memory[i]
	into := off - s.Offset
	address := s.Start + uint64(into)
	b = b[:min(int64(len(b)), s.Size-into)]
	inFile := h.core.inFile(address)
	if inFile && !h.process.Local(address) {
		b = b[:h.process.present(address, len(b))] // see ProcessMemory.read
	}
	// The kernel writes zeros for missing pages, except in files and in the vDSO. To read them here
	// would take longer, and create page tables.
	zeros := h.process.empty(address, len(b))
	if inFile || zeros == 0 || s.Size <= maxVDSO {
		if n := h.process.readSome(b, address); n > 0 || inFile {
			return n
		}
	}
	// The kernel writes zeros for pages that it cannot read either, such as guard pages. Some
	// kernels have a readable page for vsyscalls outside of the memory of the process; see vsyscall
	// in Documentation/admin-guide/kernel-parameters.txt.
	if zeros == 0 || address > math.MaxInt64 && s.Flags&elf.PF_R != 0 || h.process.Killed() {
		return 0
	}
	clear(b[:zeros])
	return zeros
}
