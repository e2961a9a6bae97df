// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"io/fs"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
)

// An administrator can remove files of a finished entry at any time, for example to free the disk.
// No entry waits for such a file:
//
//	missing file             result
//	core                     The crash is recorded as suppressed, unless the store has its dump.
//	meta.json, outcome.json  The entry is quarantined.
//	crash context, stacks    The dump is uploaded without them.
//
// Only the upload records a core as lost, because it can query the store. The other steps of the
// pipeline treat the entry like any other. Nothing is saved before the record, so a restart finds
// the same loss again.

// loadFinished reads the crash in a finished entry with load. If its Meta or Outcome is missing or
// damaged, it quarantines the entry. It returns fs.ErrNotExist if the entry is no longer ready.
func (o *Options) loadFinished(
	ctx context.Context, e *spool.Entry, load func(*spool.Entry) (*publish.Crash, error),
) (*publish.Crash, error) {
	c, err := load(e)
	if err == nil && c.Outcome == nil {
		err = &fs.PathError{Op: "open", Path: spool.OutcomeFile, Err: fs.ErrNotExist}
	}
	if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, spool.ErrRecord) {
		return c, err
	}
	// An entry that is being removed also lacks its files, but Quarantine no longer finds it.
	if err := o.Spool.Quarantine(e.Name(), err.Error()); err != nil {
		return nil, err
	}
	klog.FromContext(ctx).Info("[coredump] Quarantined dump; it stays on this node and is not uploaded",
		"dump", "spool/"+e.Name(), "err", err)
	return nil, fs.ErrNotExist
}

// openLost is dump.Open for an entry that lacks its core.
func (f *file) openLost() (*upload.Opened, error) {
	if err := f.opts.Spool.CheckReplaced(); err != nil {
		return nil, err // spool.RecoverUnsafe can have moved the core to the new spool
	}
	return &upload.Opened{Core: describe(f.crash, 0), File: f, Lost: f.recordLoss}, nil
}

// recordLoss records the crash as suppressed, which removes its entry. It reports the loss only
// then, so that neither a retry nor a restart repeats that.
func (f *file) recordLoss(ctx context.Context) error {
	f.crash.Outcome.Suppressed = spool.ReasonFileChanged
	f.crash.Outcome.Truncated = ""
	if err := f.opts.Recorder.Add(ctx, f.entry, f.crash); err != nil {
		return asGone(err)
	}
	f.opts.Reporter.CoreLost(ctx, f.crash)
	return nil
}
