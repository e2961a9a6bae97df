// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"errors"
	"io"
	"time"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/pkg/util/sparse"
)

// errPassed is returned if the stream is needed for bytes that it has already delivered.
var errPassed = errors.New("the kernel has already sent the part of the core that only it can read")

// read returns the next piece of the core, from the memory of the process if possible. Otherwise,
// it reads the stream into buf.
func (t *transfer) read(buf []byte) (heldcore.Piece, error) {
	// Chunks end at page boundaries of the file, so that each page of zeros becomes a hole.
	n := int64(len(buf)) - t.core.Size%sparse.PageSize
	switch {
	case t.memory != nil:
		if p, err := t.readMemory(); p.Size() > 0 || err != nil {
			return p, err
		}
		at, size, err := t.memory.core.InKernelCore(t.memory.layout, t.core.Size)
		if err == nil {
			err = t.skipStream(buf, at)
		}
		if err != nil {
			return heldcore.Piece{}, err
		}
		n = min(n, size)
	case t.headEnd == 0:
		// The memory begins at a page boundary. It must stay unread until the layout is chosen.
		n = sparse.PageSize - t.core.Size%sparse.PageSize
	case !t.headWritten():
		n = min(n, t.headEnd-t.core.Size)
	}
	read, err := t.readStream(buf[:n])
	// The head is written immediately, because the stack traces need it, and the rest of the core
	// may not be needed.
	for int64(read) < n && err == nil && t.headWritten() {
		var more int
		more, err = t.readStream(buf[read:n])
		read += more
	}
	return heldcore.Piece{Data: buf[:read]}, err
}

// readMemory returns an empty piece and no error if the next bytes must be read from the stream.
func (t *transfer) readMemory() (heldcore.Piece, error) {
	switch layout := t.memory.layout; {
	case t.core.Size >= layout.Size:
		return heldcore.Piece{}, io.EOF // the kernel does not have to write the core
	case t.core.Size >= layout.End:
		t.outcome.Truncated = t.reason
		return heldcore.Piece{}, errLimit
	}
	p, err := t.pieceAt(t.core.Size, t.readTimeout())
	if errors.Is(err, corefile.ErrEnded) {
		err = io.EOF // like the stream of such a process
	}
	return p, err
}

// pieceAt is like heldMemory.next, but fails if the process has been released. It may then have
// lost memory during the read.
func (t *transfer) pieceAt(off int64, timeout time.Duration) (heldcore.Piece, error) {
	p, err := t.memory.next(off, timeout)
	if closed := t.setReadDeadline(); closed != nil {
		return heldcore.Piece{}, closed
	}
	return p, err
}

// skipStream reads the stream into buf until it has reached an offset.
func (t *transfer) skipStream(buf []byte, to int64) error {
	if t.streamed > to {
		return errPassed
	}
	for t.streamed < to {
		if _, err := t.readStream(buf[:min(int64(len(buf)), to-t.streamed)]); err != nil {
			return err
		}
	}
	return nil
}

// readStream reads the next bytes that the kernel writes.
func (t *transfer) readStream(b []byte) (int, error) {
	if err := t.setReadDeadline(); err != nil {
		return 0, err
	}
	n, err := t.Stream.Read(b)
	t.streamed += int64(n)
	if n > 0 && t.outcome.FirstByteMicros == 0 {
		t.outcome.FirstByteMicros = max(1, time.Since(t.Started).Microseconds())
	}
	return n, err
}

// readTimeout returns the maximum time of the next read.
func (t *transfer) readTimeout() time.Duration {
	return min(time.Duration(t.Config.StallTimeout), time.Until(t.deadline))
}

// setReadDeadline limits the time of the next read. It returns an error if the stream is closed.
func (t *transfer) setReadDeadline() error {
	return t.Stream.SetReadDeadline(time.Now().Add(t.readTimeout()))
}
