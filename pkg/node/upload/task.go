// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/safetext"
)

var errStalled = fmt.Errorf("the upload made no progress for %v", stallTimeout)

// maxLogText is the maximum length of a string in the log that the crashed process controls, in
// bytes.
const maxLogText = 1024

// task is a dump in the pool, with its current attempt. Only one worker uses it at a time.
type task struct {
	pool      *Pool
	dump      Dump
	namespace string
	since     time.Time
	failures  int                // failed attempts
	record    *v1alpha1.CoreDump // nil until the dump is open
	// replaceWorker starts another worker. The current one then ends after this attempt.
	replaceWorker func()

	cancel       context.CancelCauseFunc // of the attempt; Pool.mu protects it
	lastProgress atomic.Int64            // in Unix nanoseconds, or 0 between attempts
}

func (t *task) progress() { t.lastProgress.Store(time.Now().UnixNano()) }

// idle returns the time since the last progress of the current attempt.
func (t *task) idle() time.Duration {
	last := t.lastProgress.Load()
	if last == 0 {
		return 0
	}
	return time.Since(time.Unix(0, last))
}

// cancelIfStalled ends an attempt without progress. The caller holds Pool.mu.
func (t *task) cancelIfStalled() {
	if t.idle() > stallTimeout {
		t.cancel(errStalled)
	}
}

// logger returns a logger with the known properties of the dump.
func (t *task) logger(ctx context.Context) klog.Logger {
	log := klog.FromContext(ctx).WithValues("dump", t.dump.Path())
	if t.record == nil {
		return log
	}
	spec := &t.record.Spec
	return log.WithValues("namespace", t.record.Namespace, "pod", spec.PodName, "container", spec.ContainerName,
		"signal", spec.Process.SignalName)
}

// run uploads the dump. It returns nil if the dump is in the store or in quarantine.
func (t *task) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	t.pool.mu.Lock()
	t.cancel = cancel
	t.pool.mu.Unlock()
	t.progress()
	defer t.lastProgress.Store(0)

	o, err := t.dump.Open()
	if err != nil {
		return err
	}
	defer o.File.Close()
	t.record = o.Record
	if o.Identify != nil {
		if err := o.Identify(ctx, o.Record); err != nil {
			return fmt.Errorf("%w: %w", ErrIdentity, err)
		}
		t.progress()
	}
	err = t.store(ctx, o)
	var bad *badFile
	switch {
	case errors.As(err, &bad):
		return t.quarantine(ctx, o, bad)
	case err != nil && context.Cause(ctx) == errStalled:
		return errStalled
	}
	return err
}

// store commits the dump and removes it from the node.
func (t *task) store(ctx context.Context, o *Opened) error {
	start := time.Now()
	stored := storage.Body{
		Context:       t.crashContext(ctx, o),
		CheckWritable: t.failures > 0 || t.pool.AccessError() != nil,
	}
	if o.FindHeap != nil {
		o.findHeap = func() *v1alpha1.CrashSummary { return t.findHeap(ctx, o) }
	}
	var err error
	switch file := (reader{o.File, t.progress}); {
	case o.Lost != nil:
		err = t.giveUp(ctx, o)
	case o.ReaderAt == nil:
		err = Store(ctx, t.pool.dumps, &o.Core, file, stored, t.pool.opts)
	default:
		err = storeFile(ctx, t.pool.dumps, &o.Core, fileReader{file, o.ReaderAt}, stored, t.pool.opts)
	}
	result := "uploaded"
	switch {
	case errors.Is(err, storage.ErrExists):
		result = "existed" // a previous node handler was killed between commit and removal
	case err != nil:
		return err
	}
	if t.pool.setAccessError(nil) {
		klog.FromContext(ctx).Info("Object store accepts uploads again")
	}
	if err := o.File.Remove(); err != nil && !errors.Is(err, ErrChanged) { // or a process wrote another dump to the file
		return fmt.Errorf("remove dump from the node after its upload: %w", err)
	}
	dumpsTotal.WithLabelValues(result).Inc()
	log := t.logger(ctx).WithValues("key", o.Key().Record())
	if result == "existed" {
		log.Info("[coredump] Removed dump from this node, because it was already uploaded")
		return nil
	}
	duration := time.Since(start)
	st := &o.Record.Status
	bytesTotal.WithLabelValues("core").Add(float64(st.Size))
	bytesTotal.WithLabelValues("stored").Add(float64(st.StoredSize + int64(len(stored.Context.Data))))
	uploadSeconds.WithLabelValues().Observe(duration.Seconds())
	log.Info("[coredump] Uploaded dump", "exe", safetext.Line(o.Record.Spec.Process.Executable, maxLogText),
		"bytes", st.Size, "storedBytes", st.StoredSize, "contextBytes", len(stored.Context.Data),
		"truncated", st.Truncated, "duration", duration.Round(time.Millisecond))
	return nil
}

// giveUp calls Lost of a dump, and then returns ErrGone. It returns storage.ErrExists instead if
// the store has the dump, as after a lost response.
func (t *task) giveUp(ctx context.Context, o *Opened) error {
	switch exists, err := t.pool.dumps.Exists(ctx, o.Key()); {
	case err != nil:
		return err
	case exists:
		return storage.ErrExists
	}
	return cmp.Or(o.Lost(ctx), ErrGone)
}

// findHeap calls FindHeap of a dump, after it has started a worker that replaces the current one.
func (t *task) findHeap(ctx context.Context, o *Opened) *v1alpha1.CrashSummary {
	t.replaceWorker()
	ctx, cancel := context.WithCancel(klog.NewContext(ctx, t.logger(ctx)))
	defer cancel()
	defer context.AfterFunc(t.pool.running, cancel)()
	if t.pool.running.Err() != nil { // AfterFunc does not wait for cancel
		cancel()
	}
	defer t.progress()
	return o.FindHeap(ctx)
}

// quarantine moves a file that cannot be uploaded to the quarantine.
func (t *task) quarantine(ctx context.Context, o *Opened, bad *badFile) error {
	if err := o.Quarantine(bad.reason, bad.Error()); err != nil {
		return err
	}
	dumpsTotal.WithLabelValues("set-aside").Inc() // the name in released versions
	t.logger(ctx).Info("[coredump] Quarantined dump; it stays on this node and is not uploaded",
		"reason", bad.reason, "err", bad.err)
	return nil
}
