// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/spool"
)

// suppress records that the dump has no core. Only the first reason is kept.
func (t *transfer) suppress(r spool.Reason) {
	t.outcome.Suppressed = cmp.Or(t.outcome.Suppressed, r)
	t.outcome.Truncated = ""
}

// fail records an error. Only the first one is kept.
func (t *transfer) fail(err error) {
	if t.outcome.Error == "" {
		t.outcome.Error = err.Error()
	}
}

// end records why the copy ended.
func (t *transfer) end(ctx context.Context, err error) {
	var w *writeError
	var dropped droppedError
	switch {
	case errors.As(context.Cause(ctx), &dropped):
		t.suppress(spool.Reason(dropped))
	case err == errLimit:
	case err == nil && t.core.Size < t.promisedSize() && t.Process != nil && t.Process.Interrupted():
		t.outcome.Truncated = spool.ReasonInterrupted
	case err == nil:
	case errors.As(err, &w):
		t.writeFailed(w.error)
	default:
		if t.outcome.Truncated = t.readReason(ctx, err); t.outcome.Truncated == spool.ReasonReadError {
			t.fail(err)
		}
	}
	if t.onlyHead { // last, because the reason of a decision takes precedence
		t.suppress(spool.ReasonNoSpace)
	}
}

// readReason returns the reason for an error while the core is read. ctx ends with the copy.
func (t *transfer) readReason(ctx context.Context, err error) spool.Reason {
	switch {
	case context.Cause(ctx) == os.ErrDeadlineExceeded, time.Since(t.Started) >= time.Duration(t.Config.Deadline):
		return spool.ReasonDeadline
	case ctx.Err() != nil:
		return spool.ReasonAbandoned
	case errors.Is(err, os.ErrDeadlineExceeded):
		return spool.ReasonStalled
	}
	return spool.ReasonReadError
}

// promisedSize returns the size of the complete core according to its headers, or 0.
func (t *transfer) promisedSize() int64 { return cmp.Or(t.rearrangedSize, t.head.PromisedSize()) }

// complete completes the outcome and the file after the process was released.
func (t *transfer) complete() {
	o := &t.outcome
	o.PromisedSize = t.promisedSize()
	if o.Suppressed == "" && t.core.Size == 0 {
		if o.Truncated == "" {
			o.Truncated = spool.ReasonEmpty
		}
		t.suppress(o.Truncated)
	}
	if o.Suppressed != "" {
		o.Size = 0
		o.Truncated = ""
		if err := errors.Join(t.file.Close(), t.Entry.RemoveCore()); err != nil {
			t.fail(err)
		}
		return
	}
	if err := t.core.End(); err != nil {
		t.writeFailed(err)
	}
	o.Size = t.core.Size
	switch {
	case o.PromisedSize > 0 && o.Size >= o.PromisedSize:
		o.Truncated = "" // regardless of errors after the last byte
	case o.Truncated == "":
		o.Truncated = spool.ReasonKilled // also if the header itself is incomplete
	}
	if err := t.file.Close(); err != nil {
		t.fail(err)
	}
}

// droppedError ends the copy when the node handler decides by the stack to drop the dump.
type droppedError spool.Reason

func (e droppedError) Error() string { return spool.Reason(e).Text() }

// writeError is an error of the spool, not of the stream.
type writeError struct{ error }

// writeFailed records a write error of the spool, after which the core is incomplete.
func (t *transfer) writeFailed(err error) {
	t.fail(err)
	t.outcome.Truncated = writeReason(err)
}

// writeReason distinguishes a full disk from a broken one.
func writeReason(err error) spool.Reason {
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return spool.ReasonNoSpace
	}
	return spool.ReasonWriteError
}
