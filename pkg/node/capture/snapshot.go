// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"context"
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture/snapshot"
	"example.io/coredump/pkg/node/spool"
)

// CaptureSnapshot is like Capture for a process that continues. The session needs no Stream. It
// saves the stack traces first, so that they are recorded even if the process ends during the copy.
// It adds the heap to them while the process runs.
// With exact, the process stops for as long as an exact core needs.
func (s *Session) CaptureSnapshot(ctx context.Context, d Decision, begun *snapshot.Snapshot, exact bool) spool.Outcome {
	ctx, cancel := context.WithDeadline(ctx, s.holdDeadline())
	defer cancel()
	o := spool.Outcome{HoldMicros: begun.FirstStop.Microseconds()}
	s.noteDecision(&o, d)
	if d.Action == Keep {
		s.saveOtherFiles()
	}
	traced := begun.Stacks != nil && d.Reason != spool.ReasonOptedOut && s.Entry.WriteFile(spool.TraceFile, begun.Stacks) == nil
	if traced {
		if report := begun.StacksWithHeap(ctx); report != nil {
			_ = s.Entry.WriteFile(spool.TraceFile, report) // after an error, the stack traces remain
		}
	}
	if s.NodeHandler != nil && d.Reason != spool.ReasonOptedOut {
		s.NodeHandler.Opened(begun.Files)
		if d.Traces {
			_ = s.NodeHandler.Traced(ctx) // it changes decisions only about repeats of crashes
		}
	}
	if d.Action != Keep {
		o.Suppressed = d.Reason
		return o
	}
	r, err := s.writeSnapshot(ctx, d, begun, exact, &o)
	o.HoldMicros = max(begun.FirstStop, r.SecondStop).Microseconds()
	if err != nil {
		o.Truncated = ""
		o.Suppressed = snapshotReason(err, spool.ReasonNoSpace)
		o.Error = errors.Join(err, s.Entry.RemoveCore()).Error()
		return o
	}
	o.Size = r.Size
	o.PromisedSize = r.PromisedSize
	o.Inexact = r.Inexact
	o.OnlyPrivateExact = r.OnlyPrivateExact
	if traced {
		o.AfterStacksMicros = r.AfterStacks.Microseconds()
	}
	return o
}

// writeSnapshot writes the core within the limits, and sets o.Truncated. The file has no headers
// until the end, so it is named spool.HeadFile until then: Spool.Recover must not find a core.
func (s *Session) writeSnapshot(ctx context.Context, d Decision, begun *snapshot.Snapshot, exact bool, o *spool.Outcome) (r snapshot.Result, err error) {
	options := snapshot.Options{Limit: s.Config.MaxSizeFor(d), Exact: exact}
	free := int64(0)
	options.Check = func() (err error) {
		if free, err = s.freeSpace(); err != nil || free < MinSpace {
			return unix.ENOSPC
		}
		return nil
	}
	if err := options.Check(); err != nil {
		return r, err
	}
	limitReason := spool.ReasonTooLarge
	if used := begun.Used(); used > min(options.Limit, free) {
		if used <= options.Limit {
			limitReason = spool.ReasonNoSpace
		}
		options.Limit = min(s.Config.CutSize, options.Limit, free)
	}
	if options.Scratch, err = s.Entry.Create(spool.HeadFile); err != nil {
		return r, err
	}
	defer options.Scratch.Close()
	if err := s.Entry.RemoveCore(); err != nil { // unlinks the scratch file, which stays open
		return r, err
	}
	if options.File, err = s.Entry.Create(spool.HeadFile); err != nil {
		return r, err
	}
	behind := s.Entry.WriteBehind(spool.HeadFile, 0)
	options.Copied = func(size int64) { behind.Advance(size, size) } // the file has few holes
	r, err = begun.WriteCore(ctx, options)
	behind.Stop()
	if err := errors.Join(err, options.File.Close()); err != nil {
		return r, err
	}
	if r.Cut != nil {
		o.Truncated = snapshotReason(r.Cut, limitReason)
	}
	return r, s.Entry.KeepHead()
}

// snapshotReason returns the reason for an error of package snapshot.
func snapshotReason(err error, limit spool.Reason) spool.Reason {
	switch {
	case errors.Is(err, snapshot.ErrLimit):
		return limit
	case errors.Is(err, snapshot.ErrGone):
		return spool.ReasonKilled
	case errors.Is(err, snapshot.ErrBusy):
		return spool.ReasonInterrupted
	case errors.Is(err, context.DeadlineExceeded):
		return spool.ReasonDeadline
	case errors.Is(err, context.Canceled):
		return spool.ReasonAbandoned
	case errors.Is(err, snapshot.ErrNoCore):
		return spool.ReasonForbidden
	case errors.As(err, new(*os.PathError)), errors.Is(err, unix.ENOSPC):
		return writeReason(err)
	}
	return spool.ReasonReadError
}
