// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/util/sparse"
)

// Stream is the connection from which the core is read, such as *os.File or *net.UnixConn.
type Stream interface {
	io.Reader
	// SetReadDeadline sets the time at which a blocked Read fails with os.ErrDeadlineExceeded.
	SetReadDeadline(time.Time) error
	// Close releases the crashed process. It may be called during Read, and more than once.
	Close() error
}

// coreFile contains the methods of *os.File that are needed to write a core.
type coreFile interface {
	sparse.File
	io.Closer
	Stat() (os.FileInfo, error)
}

const (
	// chunkSize is the number of bytes that are read from the stream before they are written.
	chunkSize = 256 << 10
	// MinSpace is the minimum free space in bytes. With less, the entry gets no core
	// (spool.ReasonNoSpace).
	MinSpace = 4 << 20
	// maxHeaders is the size up to which a core is read to find its headers, regardless of its
	// limit. It is enough for 65,534 mappings.
	maxHeaders = 4 << 20
	// maxHead is the size up to which the headers and notes are written for the stack traces,
	// regardless of the free space. Each thread needs 3 to 12 KiB.
	maxHead = 64 << 20
	// spaceInterval is the number of bytes after which the free space is checked again, because
	// other writers use it too.
	spaceInterval = 64 << 20
)

// errLimit ends the copy when a limit is reached. The outcome contains the reason.
var errLimit = errors.New("limit reached")

// errStillHeld is recorded if the hold is longer than the outcome reports.
var errStillHeld = errors.New("the kernel still holds the process, because it skips unused memory or waits for a file system")

// copyCore copies the core from the stream to the entry and closes the stream. It holds the process
// neither beyond the deadline nor longer than the stall timeout without a byte. A watchdog ensures
// that even if the disk hangs; copyCore then returns when the disk responds. If ctx ends, the dump
// is marked like that of a killed writer (spool.ReasonAbandoned). The kernel can hold the process
// longer; see process.Process.EndDump.
//
// If the dump is dropped, only the headers and notes are read, for the stack traces. The node
// handler can then still decide to keep the dump. They are also read without free space, and
// removed after the release.
//
// It allocates one buffer of chunkSize, the head of the core for package corefile, and the buffers
// of heldMemory.
func (s *Session) copyCore(ctx context.Context, d Decision) spool.Outcome {
	t := newTransfer(s, d)
	t.run(ctx)
	t.release()
	t.ending.Wait()
	if t.stillHeld { // even after another error, because HoldMicros is too low
		t.outcome.Error = strings.TrimSuffix(errStillHeld.Error()+"; "+t.outcome.Error, "; ")
	}
	t.outcome.HoldMicros = t.held.Microseconds()
	return t.outcome
}

// transfer is the copy of one core to the spool.
type transfer struct {
	*Session
	decision Decision
	outcome  spool.Outcome

	releasing sync.Once
	// ending waits for the end of the dump after release, and then sets held and stillHeld.
	ending    sync.WaitGroup
	held      time.Duration
	stillHeld bool

	// head reads the core until headEnd is known.
	head *corefile.Parser
	// headEnd is the offset after the headers and notes, or 0 until it is known.
	headEnd int64
	// onlyHead is true if the spool has no space for a core. The headers and notes are then written
	// anyway, for the stack traces.
	onlyHead bool
	// startTrace is called when the headers and notes are in the entry.
	startTrace func()

	// streamed is the number of bytes that were read from the stream.
	streamed int64
	// memory is nil if the core is only read from the stream.
	memory *heldMemory
	// rearrangedSize is the size of the complete core if it does not have the layout of the kernel,
	// and otherwise 0.
	rearrangedSize int64

	// name is that of the file in the entry. Without a core, it is spool.HeadFile, so that no
	// program takes the file for a truncated core if this program is killed.
	name   string
	create func() (coreFile, error)
	file   coreFile
	core   *sparse.Writer
	// behind is nil until the file and the layout of the core are final.
	behind *spool.WriteBehind
	// deadline is the time at which the copy ends. It is earlier than that of the session if the
	// process is held only for its stack traces.
	deadline time.Time
	// free is the free space at the last check, and written the size of the core at that time, in
	// bytes without holes.
	free, written int64
	// limit is the size at which the core is truncated, for the given reason.
	limit  int64
	reason spool.Reason
}

func newTransfer(s *Session, d Decision) *transfer {
	t := &transfer{
		Session: s, decision: d,
		head:     corefile.NewParser(),
		name:     spool.CoreFile,
		deadline: s.holdDeadline(),
		limit:    s.Config.MaxSizeFor(d),
		reason:   spool.ReasonTooLarge,
	}
	t.create = func() (coreFile, error) { return s.Entry.Create(t.name) }
	if d.Action == Drop {
		t.name = spool.HeadFile
		t.suppress(d.Reason)
		if s.trace != nil {
			t.deadline = s.trace.holdUntil
		}
	}
	return t
}

// holdDeadline returns the time until which the process may be held.
func (s *Session) holdDeadline() time.Time { return s.Started.Add(time.Duration(s.Config.Deadline)) }

func (t *transfer) run(ctx context.Context) {
	defer t.head.Close()
	if t.decision.Action == Drop && t.trace == nil {
		return
	}
	copying, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(time.Until(t.holdDeadline()), func() { cancel(os.ErrDeadlineExceeded); t.release() })
	defer watchdog.Stop()
	stop := context.AfterFunc(copying, t.release)
	defer stop()

	free, err := t.freeSpace()
	if err != nil {
		t.fail(err)
		t.suppress(writeReason(err))
		return
	}
	if t.free = free; t.free < MinSpace {
		if t.trace == nil {
			t.suppress(spool.ReasonNoSpace)
			return
		}
		t.onlyHead = true
		t.name = spool.HeadFile
		t.limit = 0 // until the headers are read
	}
	if t.file, err = t.create(); err != nil {
		t.fail(err)
		t.suppress(writeReason(err))
		return
	}
	t.core = &sparse.Writer{File: t.file}
	t.startTrace = func() {
		t.trace.start(ctx, copying, t.name, func(r spool.Reason) { cancel(droppedError(r)) })
	}
	err = t.copy()
	t.behind.Stop()
	if t.rearrangedSize > 0 {
		t.trace.wait() // corestack has the headers of the kernel, so it cannot continue in the file
	}
	if err == errLimit {
		t.trace.await() // the rest of the memory is only in the process
	}
	t.end(copying, err)
	t.offerDirect(copying)
	t.closeMemory()
	t.release()
	t.complete()
}

// release closes the stream, which releases the process, and records the time at which the kernel
// ends the dump. Only the first call has an effect.
func (t *transfer) release() {
	t.releasing.Do(func() {
		_ = t.Stream.Close()
		t.ending.Go(func() {
			t.stillHeld = t.Process != nil && !t.Process.EndDump()
			t.held = time.Since(t.Started)
		})
	})
}
