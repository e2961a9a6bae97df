// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package minimalcore reduces a core to the parts that debuggers need for stack traces: some MiB
// instead of many GiB. Select returns these parts, and Write writes a core that contains them. The
// rest of the memory is not zero in that core, but missing. The values of the environment are
// masked; see mask.go.
package minimalcore

import (
	"debug/elf"
	"io"
	"slices"
	"sync"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/tracer"
)

const (
	pageSize = 4096
	// crashedStack and otherStack are the numbers of bytes of each stack that are always selected.
	// Of deeper frames, only the pages that the stack trace needs are selected.
	crashedStack, otherStack = 64 << 10, 16 << 10
	// maxData is the maximum size of a writable segment that is selected as a whole. The variables
	// of the C library are in such segments; debuggers need them to identify threads.
	maxData = 32 << 10
	// maxThreads limits the threads whose stacks are selected.
	maxThreads = 1024
)

// Pages is a set of pages of a core file, by number.
type Pages map[int64]bool

// Recorder records which pages are read. It is safe for concurrent use.
type Recorder struct {
	io.ReaderAt
	mu    sync.Mutex
	pages Pages
	order []int64
}

// ReadAt implements io.ReaderAt.
func (r *Recorder) ReadAt(b []byte, offset int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(b, offset)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pages == nil {
		r.pages = Pages{}
	}
	for page := offset / pageSize; page*pageSize < offset+int64(n); page++ {
		if !r.pages[page] {
			r.pages[page] = true
			r.order = append(r.order, page*pageSize)
		}
	}
	return n, err
}

// Offsets returns the offsets of the pages in the order in which they were first read.
func (r *Recorder) Offsets() []int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.order)
}

// Prefetch implements corefile.Prefetcher.
func (r *Recorder) Prefetch(offsets []int64) {
	if p, ok := r.ReaderAt.(corefile.Prefetcher); ok {
		p.Prefetch(offsets)
	}
}

// Select returns the pages of a core of size bytes that contain the stacks, the list of libraries,
// and everything else that a stack trace needs. open returns the files that were mapped into the
// process.
func Select(r io.ReaderAt, size int64, open func(*corefile.Core) []stacktrace.File) (Pages, error) {
	recorded := &Recorder{ReaderAt: r}
	core, err := corefile.Open(recorded, size)
	if err != nil {
		return nil, err
	}
	if err := Visit(core, open(core)); err != nil {
		return nil, err
	}
	return recorded.pages, nil
}

// Visit reads the memory that Select selects, the most important parts first.
func Visit(core *corefile.Core, files []stacktrace.File) error {
	core.Libraries()
	threads := core.Threads(maxThreads)
	var stacks []uint64
	for _, t := range threads {
		stacks = append(stacks, t.SP&^(pageSize-1), t.SP+otherStack, t.TLS)
	}
	core.Prefetch(stacks)
	if _, err := tracer.Trace(core, files); err != nil {
		return err
	}
	size := int64(crashedStack)
	for _, t := range threads {
		read(core, t.SP, size)
		read(core, t.TLS-pageSize, 2*pageSize)
		size = otherStack
	}
	for _, s := range core.Segments() {
		if s.Flags&elf.PF_W != 0 && s.End-s.Start <= maxData {
			read(core, s.Start, int64(s.End-s.Start))
		}
	}
	return nil
}

// read reads size bytes of memory from the page of an address, or fewer at the end of the segment.
func read(core *corefile.Core, address uint64, size int64) {
	b := make([]byte, pageSize)
	for start := address &^ (pageSize - 1); size > 0 && core.ReadMemory(b, start) == nil; start += pageSize {
		size -= pageSize
	}
}
