// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package heldcore reads the core of a crashed process from its memory, while the kernel holds the
// process. Only the headers and notes come from the kernel.
//
// That takes less time, and avoids what the kernel does with memory that the process has never
// used: it sends each page as zeros, and allocates the pages of shared memory within the memory
// limit of the container.
//
// Open finds the unused memory. Whole returns the Layout of a complete core, and Cut that of a
// truncated one. Read returns the bytes of a Layout. For the few pages that only the kernel can
// read, InKernelCore returns their offset in the core that the kernel writes.
//
// Each address has the bytes that the kernel would write; see dump_user_range in fs/coredump.c. The
// exceptions are [vvar] and [vsyscall], which belong to the kernel and are zeros.
//
// Large unused ranges share one block of zeros in the core file, so that any debugger reads them.
// The size and the checksum of a dump are those of this file. In such a core, and in a large or a
// truncated one, the stacks move to the beginning. The headers also describe any missing memory.
package heldcore

import (
	"cmp"
	"errors"
	"io"
	"os"
	"slices"

	"example.io/coredump/pkg/corefile"
)

// Process is a process that the kernel holds while it writes the core.
type Process struct {
	corefile.ProcessMemory
	// Mappings are sorted by address. Only the kernel reads memory outside of them.
	Mappings []Mapping
	// OpenShared opens the file of a mapping of the kind SharedMemory or HugeFile, or returns nil.
	OpenShared func(*Mapping) *os.File
	// ReadExclusive reads pages that no other process maps, faster than Memory. It returns the
	// number of bytes, which is 0 if they must be read from Memory. It can be nil.
	ReadExclusive func(b []byte, address uint64) int
	// Killed reports whether the process has received SIGKILL, or is gone. The OOM killer removes
	// the pages of such a process before it has ended.
	Killed func() bool
}

// Mapping is a mapping of a process between two addresses.
type Mapping struct {
	Start, End uint64
	// Offset is the offset in the mapped file in bytes.
	Offset uint64
	// Resident is the number of bytes in memory or in the swap space.
	Resident uint64
	// Key is the protection key; see pkeys(7).
	Key  int
	Kind Kind
}

// Kind determines what a core contains for the pages of a mapping that are missing in the page
// tables.
type Kind int

const (
	// Anonymous memory has zeros.
	Anonymous Kind = iota
	// SharedMemory has the content of a file of tmpfs. To read a hole through the mapping would
	// allocate it.
	SharedMemory
	// Local has the content of a file on a file system that does not block readers, or of the vDSO.
	Local
	// Remote has the content of another file. Reading it can block a thread for any time.
	Remote
	// HugeFile has the content of a file of hugetlbfs. It is read like SharedMemory, but
	// lseek(2) does not find its holes, so they count as used. read(2) does not allocate them.
	HugeFile
	// Hidden memory, such as that of devices, has zeros for all pages, also for present ones.
	Hidden
)

// Core is the core of a held process. It is not safe for concurrent use; see Clone.
type Core struct {
	process Process
	head    *corefile.Core
	file    io.ReaderAt // of head
	notes   corefile.Segment
	// segments are those of the kernel, sorted by address.
	segments []corefile.Segment
	keys     keyRights
	pages    pageWindow
	shared   sharedFile
	unused   unusedMemory
}

// errLayout is returned if a core does not have the layout that the kernel writes, or has more
// segments than package corefile keeps.
var errLayout = errors.New("the segments of the core are not consecutive")

// Open reads the headers and notes of a core, which are its first size bytes, and finds the memory
// that the process has not used. The caller closes the Core, and keeps head open until then.
func Open(head io.ReaderAt, size int64, p Process) (*Core, error) {
	parsed, err := corefile.Open(head, size)
	if err != nil {
		return nil, err
	}
	c := &Core{process: p, head: parsed, file: head, segments: parsed.Segments(), keys: keyRightsOf(parsed)}
	notes := parsed.Notes()
	if len(notes) != 1 || !consecutive(c.inKernelOrder()) {
		return nil, errLayout
	}
	c.notes = notes[0]
	if err := c.findUnused(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Clone returns a Core that can read at the same time as c, and with the same layouts. The caller
// closes it.
func (c *Core) Clone() *Core {
	clone := *c
	clone.shared = sharedFile{}
	return &clone
}

// Close closes the files that the Core has opened. c can be nil.
func (c *Core) Close() {
	if c != nil {
		c.shared.close()
	}
}

// Used returns the size of the complete core without the pages that the process has not used, in
// bytes.
func (c *Core) Used() int64 { return c.head.Header().PromisedSize - c.unused.total }

// inKernelOrder returns the segments with content, sorted by their offsets.
func (c *Core) inKernelOrder() []corefile.Segment {
	all := slices.DeleteFunc(slices.Clone(c.segments), func(s corefile.Segment) bool { return s.Size == 0 })
	slices.SortFunc(all, func(a, b corefile.Segment) int { return cmp.Compare(a.Offset, b.Offset) })
	return all
}

func consecutive(all []corefile.Segment) bool {
	for i := 1; i < len(all); i++ {
		if all[i].Offset != all[i-1].Offset+all[i-1].Size {
			return false
		}
	}
	return len(all) > 0
}
