// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"io"

	"example.io/coredump/pkg/node/spool"
)

// copy copies until the end of the stream, an error or a limit. It returns nil at the end of the
// stream.
func (t *transfer) copy() error {
	buf := make([]byte, chunkSize)
	for {
		p, err := t.read(buf)
		t.core.Size += p.Zeros // a hole
		if werr := t.write(p.Data); werr != nil {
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
//
// It prefers to write the last zero, because ftruncate(2) on XFS waits until the whole file is on
// the disk.
func (t *transfer) setLength() error {
	if st, err := t.file.Stat(); err == nil && st.Size() <= t.core.Size {
		if st.Size() == t.core.Size {
			return nil
		}
		if _, err := t.file.WriteAt([]byte{0}, t.core.Size-1); err == nil {
			return nil
		}
	}
	if err := t.core.End(); err != nil {
		return &writeError{err}
	}
	return nil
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
		// With t.memory, the rest of b is only the padding after the notes; see read.
		if err := t.endHead(); err != nil || t.memory != nil {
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
	t.behind.Advance(t.core.Size, t.core.Written)
	if due := t.core.Written-t.written > min(spaceInterval, t.free); due && !t.onlyHead {
		if err := t.checkSpace(); err != nil {
			return err
		}
	}
	return reached
}

func (s *Session) freeSpace() (int64, error) {
	free, err := s.Entry.Spool().FreeSpaceFor(s.Config.Quota, s.Entry.Name())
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
