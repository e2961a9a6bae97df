// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"os"
	"sync"
	"time"

	"example.io/coredump/pkg/node/capture/heldcore"
)

const (
	// memoryChunk is the number of bytes that are read from the memory at a time. Chunks end at its
	// multiples in the file, so that the page cache can allocate each of them in one piece.
	memoryChunk = 512 << 10
	// memoryReaders is the number of chunks that are being read or written.
	memoryReaders = 4
)

// heldMemory reads the core from the memory of the process. While the caller writes a chunk, other
// CPUs read the following ones.
//
// The caller writes the chunks in their order. The file then never has a gap that looks like zeros
// of the process, and spool.Recover can trust its length. More writers would not be faster, because
// ext4 and XFS lock a file for each write to the page cache.
//
// The process can share its memory with another one, which is not held and can map other files at
// any time. A hanging file system can therefore block the threads that read, which not even SIGKILL
// ends. The copy then ends without them, like after a stalled stream.
type heldMemory struct {
	core   *heldcore.Core
	layout *heldcore.Layout
	// cleanup closes the files and frees the slot, which limits the number of blocked threads on
	// the node.
	cleanup func()
	running sync.WaitGroup // the functions from start

	readers [memoryReaders]chunkReader // they read the chunks in turn
	pieces  []heldcore.Piece           // of the current chunk that next has not returned
}

// chunkReader reads from an offset of the core to the end of its chunk. Until done is closed, a
// function in the background owns the fields after it.
type chunkReader struct {
	offset int64 // 0 if the pieces have been used
	done   task  // nil before the first read

	core   *heldcore.Core
	buffer []byte
	pieces []heldcore.Piece
	err    error
}

// task is closed when a function in the background has returned.
type task chan struct{}

// start calls f in the background.
func (m *heldMemory) start(f func()) task {
	done := make(task)
	m.running.Go(func() {
		defer close(done)
		f()
	})
	return done
}

// wait blocks until the function has returned, or until the timeout.
func (t task) wait(timeout <-chan time.Time) error {
	select {
	case <-t:
		return nil
	case <-timeout:
		return os.ErrDeadlineExceeded
	}
}

// next returns the piece of the core at an offset, which is valid until the next call. The piece is
// empty if the next byte must be read from the stream. The offset must be the end of the previous
// piece, unless that was empty.
func (m *heldMemory) next(off int64, timeout time.Duration) (heldcore.Piece, error) {
	if len(m.pieces) == 0 {
		if err := m.nextChunk(off, time.After(timeout)); err != nil || len(m.pieces) == 0 {
			return heldcore.Piece{}, err
		}
	}
	p := m.pieces[0]
	m.pieces = m.pieces[1:]
	return p, nil
}

// nextChunk sets the pieces from an offset on, and starts to read the following chunks.
func (m *heldMemory) nextChunk(off int64, timeout <-chan time.Time) error {
	first := off / memoryChunk
	for chunk := first; chunk < first+memoryReaders; chunk++ {
		if err := m.read(&m.readers[chunk%memoryReaders], max(off, chunk*memoryChunk), timeout); err != nil {
			return err
		}
	}
	r := &m.readers[first%memoryReaders]
	if err := r.done.wait(timeout); err != nil {
		return err
	}
	r.offset = 0
	m.pieces = r.pieces
	return r.err
}

// read makes r read from an offset on, unless it already does. It discards what r has read for
// another offset, such as one in the zeros at the end of an earlier chunk.
func (m *heldMemory) read(r *chunkReader, off int64, timeout <-chan time.Time) error {
	if r.offset == off {
		return nil
	}
	if r.done == nil {
		r.core = m.core.Clone()
		r.buffer = make([]byte, memoryChunk)
	} else if err := r.done.wait(timeout); err != nil {
		return err
	}
	r.offset = off
	r.done = m.start(func() { r.pieces, r.err = r.core.Read(m.layout, r.buffer[off%memoryChunk:], off) })
	return nil
}

// restart changes the layout, and discards what has been read ahead in the previous one.
func (m *heldMemory) restart(l *heldcore.Layout, timeout <-chan time.Time) error {
	for i := range m.readers {
		if r := &m.readers[i]; r.done != nil {
			if err := r.done.wait(timeout); err != nil {
				return err
			}
			r.offset = 0
		}
	}
	m.layout = l
	m.pieces = nil
	return nil
}

// close releases the resources when no thread reads anymore. It does not wait for that.
func (m *heldMemory) close() {
	if m == nil {
		return
	}
	go func() {
		m.running.Wait()
		for i := range m.readers {
			m.readers[i].core.Close()
		}
		m.core.Close()
		m.cleanup()
	}()
}
