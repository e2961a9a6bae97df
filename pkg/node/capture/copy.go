// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"io"
	"time"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/sparse"
)

// copy copies until the end of the stream, an error or a limit. It returns nil at the end of the
// stream.
func (t *transfer) copy() error {
	buf := make([]byte, chunkSize)
	for {
		b, err := t.read(buf)
		t.position += int64(len(b))
		if werr := t.write(b); werr != nil {
			return werr
		}
		if err == io.EOF {
			return t.setLength()
		} else if err != nil {
			return err
		}
	}
}

// setLength extends a core that ends in a hole, before the process is released. If this program is
// killed afterwards, spool.Recover finds the promised length, and knows that the dump is complete.
// After errors and limits, complete sets the length.
func (t *transfer) setLength() error {
	if err := t.core.End(); err != nil {
		return &writeError{err}
	}
	return nil
}

// read returns the next bytes of the core, from the memory of the process if possible. Otherwise,
// it reads them from the stream into buf.
func (t *transfer) read(buf []byte) ([]byte, error) {
	if t.memory != nil {
		if b, err := t.readMemory(); len(b) > 0 || err != nil {
			return b, err
		}
		for t.streamed < t.position { // skip what was read from the memory
			if _, err := t.readStream(buf[:min(chunkSize, t.position-t.streamed)]); err != nil {
				return nil, err
			}
		}
	}
	// Chunks end at page boundaries of the file, so that each page of zeros becomes a hole.
	buf = buf[:len(buf)-int(t.core.Size%sparse.PageSize)]
	n, err := t.readStream(buf)
	// The head is written immediately, because the stack traces need it, and the rest of the core
	// may not be needed.
	for n < len(buf) && err == nil && t.headWritten() {
		var m int
		m, err = t.readStream(buf[n:])
		n += m
	}
	return buf[:n], err
}

// readMemory returns no bytes and no error if the next ones must be read from the stream.
func (t *transfer) readMemory() ([]byte, error) {
	if t.position == t.head.PromisedSize() {
		return nil, io.EOF // the kernel does not have to write the core
	}
	timeout, err := t.setReadDeadline()
	if err != nil {
		return nil, err
	}
	b, err := t.memory.next(t.position, timeout)
	if err != nil {
		return nil, err
	}
	// After its release, the process may have lost memory during the read.
	if _, err := t.setReadDeadline(); err != nil {
		return nil, err
	}
	return b, nil
}

// readStream reads the next bytes that the kernel writes.
func (t *transfer) readStream(b []byte) (int, error) {
	if _, err := t.setReadDeadline(); err != nil {
		return 0, err
	}
	n, err := t.Stream.Read(b)
	t.streamed += int64(n)
	if n > 0 && t.outcome.FirstByteMicros == 0 {
		t.outcome.FirstByteMicros = max(1, time.Since(t.Started).Microseconds())
	}
	return n, err
}

// setReadDeadline limits the time of the next read. It returns an error if the stream is closed.
func (t *transfer) setReadDeadline() (timeout time.Duration, err error) {
	timeout = min(time.Duration(t.Config.StallTimeout), time.Until(t.deadline))
	return timeout, t.Stream.SetReadDeadline(time.Now().Add(timeout))
}

// write writes the next bytes of the core, up to its limit.
func (t *transfer) write(b []byte) error {
	if t.headEnd == 0 {
		if err := t.readHead(b); err != nil {
			return err
		}
	}
	if rest := t.headEnd - t.core.Size; rest > 0 && rest <= int64(len(b)) {
		if err := t.append(b[:rest]); err != nil {
			return err
		}
		if err := t.endHead(); err != nil {
			return err
		}
		b = b[rest:]
	}
	return t.append(b)
}

// append appends to the core, up to its limit.
func (t *transfer) append(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	var reached error
	limit := t.limit
	if t.headEnd == 0 {
		limit = max(limit, maxHeaders)
	}
	if left := limit - t.core.Size; int64(len(b)) > left {
		b = b[:max(0, left)]
		reached = errLimit
		t.outcome.Truncated = t.reason
	}
	if _, err := t.core.Write(b); err != nil {
		return &writeError{err}
	}
	if t.core.Written-t.written > min(spaceInterval, t.free) {
		if err := t.checkSpace(); err != nil {
			return err
		}
	}
	return reached
}

func (t *transfer) freeSpace() (int64, error) {
	free, err := t.Entry.Spool().FreeSpaceFor(t.Config.Quota, t.Entry.Name())
	return free.Bytes, err
}

// checkSpace updates the free space, and returns errLimit if there is none.
func (t *transfer) checkSpace() error {
	free, err := t.freeSpace()
	if err != nil {
		return &writeError{err}
	}
	t.free = free
	t.written = t.core.Written
	if t.free == 0 {
		t.outcome.Truncated = spool.ReasonNoSpace
		return errLimit
	}
	return nil
}
