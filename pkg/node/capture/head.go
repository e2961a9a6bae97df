// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"errors"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/spool"
)

// headWritten reports whether the headers and notes are in the entry.
func (t *transfer) headWritten() bool { return t.headEnd > 0 && t.core.Size >= t.headEnd }

// readHead reads the headers of the core. It checks the size as soon as they contain it, so that
// the kernel does not produce a core that is not kept.
func (t *transfer) readHead(b []byte) error {
	_, _ = t.head.Write(b) // never fails
	if err := t.head.Err(); errors.Is(err, corefile.ErrNotCore) {
		t.fail(err)
		t.suppress(spool.ReasonNotCore)
		return errLimit
	}
	if t.headEnd = t.head.HeadEnd(); t.headEnd == 0 {
		return nil
	}
	t.checkSize(t.head.PromisedSize(), t.head.PromisedSize())
	switch {
	case t.headEnd > maxHead && t.onlyHead:
		return errLimit
	case t.headEnd > maxHead, t.trace == nil: // nothing reads the headers, so the limit stays
	case t.onlyHead, t.headEnd > t.free:
		t.onlyHead = true
		t.limit = t.headEnd
	}
	return nil
}

// checkSize sets the limit for a core of size bytes, which needs used bytes of the disk.
func (t *transfer) checkSize(size, used int64) {
	t.limit = t.Config.MaxSizeFor(t.decision)
	t.reason = spool.ReasonTooLarge
	switch {
	case size > t.limit:
		t.truncate(spool.ReasonTooLarge)
	case used > t.free:
		t.truncate(spool.ReasonNoSpace)
	}
}

// truncate lowers the limit to the size of a truncated core. It includes the notes if there is
// enough space, even if the limit is lower: without the registers, a dump is useless.
func (t *transfer) truncate(reason spool.Reason) {
	t.limit = min(max(min(t.Config.CutSize, t.limit), t.headEnd), t.free)
	t.reason = reason
}

// endHead starts the trace when the headers and notes are in the entry. A dump that is dropped ends
// here, unless the node handler decides by the stack to keep it. The rest of the core can be read
// from the memory.
func (t *transfer) endHead() error {
	if t.onlyHead {
		_ = t.Entry.WriteFile(spool.NoSpaceFile, nil) // without it, the crash only gets an early record
	}
	if t.trace != nil {
		t.startTrace()
	}
	if t.decision.Action == Drop {
		if err := t.awaitKeep(); err != nil {
			return err
		}
	}
	if t.onlyHead {
		t.trace.wait() // corestack can read the stacks only in the process
		return errLimit
	}
	if err := t.chooseLayout(); err != nil {
		return err
	}
	// The head stays in the cache, because corestack reads it while the process is held.
	t.behind = t.Entry.WriteBehind(spool.CoreFile, t.core.Size)
	return nil
}

// awaitKeep returns errLimit unless the node handler decides by the stack to keep the dump.
func (t *transfer) awaitKeep() error {
	d := t.trace.await()
	if d.Action != Keep {
		return errLimit
	}
	if !t.onlyHead {
		if err := t.Entry.KeepHead(); err != nil {
			return &writeError{err}
		}
		t.name = spool.CoreFile
	}
	t.saveOtherFiles()
	t.decision = d
	t.outcome.Suppressed = ""
	t.deadline = t.holdDeadline()
	t.checkSize(t.head.PromisedSize(), t.head.PromisedSize())
	return nil
}
