// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"context"
	"encoding/json"
	"io"
	"time"

	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/util/sparse"
)

// minFromMemory is the size in bytes from which Session.FromMemory applies. Smaller cores are read
// from the stream in about 100 ms.
const minFromMemory = 64 << 20

// chooseLayout decides whether the rest of the core is read from the memory of the process, and in
// which order. If the memory cannot be opened, the core is that of the kernel, and its whole size
// counts for the limits.
func (t *transfer) chooseLayout() error {
	if err := t.openHeldMemory(); err != nil || t.memory == nil {
		return err
	}
	core := t.memory.core
	layout := core.Whole(t.Config.MaxSizeFor(t.decision))
	t.checkSize(layout.Size, core.Used())
	if layout.Size > t.limit {
		layout = core.Cut(t.limit, t.trace.neededPages())
	}
	if !layout.AvoidsKernel && (!t.FromMemory || layout.End < minFromMemory) {
		t.closeMemory()
		return nil
	}
	t.memory.layout = layout
	if layout.Head != nil {
		if err := t.replaceHead(layout.Head); err != nil {
			return &writeError{err}
		}
		t.rearrangedSize = layout.Size
	}
	return nil
}

// neededPages returns the addresses of the pages that the stack traces need, the most important one
// first. These include the frames of interpreters, and the stacks of goroutines. It returns none if
// corestack fails, or takes longer than traceGrace.
func (t *trace) neededPages() (addresses []uint64) {
	if t == nil || t.core == nil {
		return nil
	}
	t.wait() // the node handler runs one corestack at a time
	ctx, cancel := context.WithTimeout(context.Background(), traceGrace)
	defer cancel()
	source := t.source()
	source.Needed = true
	if out, err := t.session.RunCorestack(ctx, source); err != nil || json.Unmarshal(out, &addresses) != nil {
		return nil
	}
	return addresses
}

// openHeldMemory sets t.memory if the memory can be read. It returns an error only if opening it
// exceeds the timeout of a read.
func (t *transfer) openHeldMemory() error {
	if t.Process == nil {
		return nil
	}
	release, ok, err := t.Entry.Spool().StepSlot("memory", t.Config.MaxConcurrent)
	if err != nil || !ok {
		return nil
	}
	head, err := t.Entry.Open(t.name)
	if err != nil {
		release()
		return nil
	}
	memory, err := t.Process.Memory()
	if err != nil {
		head.Close()
		release()
		return nil
	}
	m := &heldMemory{cleanup: func() { memory.Close(); head.Close(); release() }}
	t.memory = m
	size := t.headEnd
	opened := m.start(func() {
		if process, err := memory.Open(); err == nil {
			m.core, _ = heldcore.Open(head, size, process) // after an error, the copy uses the stream
		}
	})
	if err := opened.wait(time.After(t.readTimeout())); err != nil {
		return err
	}
	if m.core == nil || t.Process.Verify() != nil {
		t.closeMemory()
	}
	return nil
}

func (t *transfer) closeMemory() {
	t.memory.close()
	t.memory = nil
}

// replaceHead continues the copy in a new file, which begins with the given headers and notes. It
// replaces the core atomically. corestack keeps reading the previous file.
func (t *transfer) replaceHead(head io.Reader) error {
	file, err := t.Entry.Create(spool.HeadFile)
	if err != nil {
		return err
	}
	core := &sparse.Writer{File: file}
	if _, err = io.Copy(core, head); err == nil {
		err = core.End()
	}
	if err == nil {
		err = t.Entry.KeepHead()
	}
	if err != nil {
		file.Close()
		return err
	}
	t.file.Close()
	t.file = file
	t.core = core
	t.written = 0
	return nil
}
