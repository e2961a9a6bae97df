// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync/atomic"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/storage"
)

// dump is what the scans remember about a finished entry. It implements upload.Dump.
type dump struct {
	opts *Options
	name string
	// result is set before the dump is offered. Uploads read it.
	result atomic.Pointer[result]
	// unsaved is true if a scan has failed to save a file of the crash context.
	unsaved atomic.Bool
	// laterLog is for the scans. Uploads use its copy in result.
	laterLog laterLog
	// attempts counts the runs of the steps. done is true if the entry only waits for its upload.
	attempts       int
	reported, done bool
}

// result contains the results of the steps that the entry may lack, or the error for which they
// wait. The stack traces stay on the disk, because thousands of dumps may wait.
type result struct {
	container  identity.Container
	clusterUID string
	laterLog   laterLog
	err        error
}

// finished reports whether the steps have reached the upload. d may be nil.
func (d *dump) finished() bool {
	return d != nil && d.result.Load() != nil && d.result.Load().err == nil
}

// ID returns the name of the entry.
func (d *dump) ID() string { return d.name }

// Namespace returns the namespace that the last scan has found.
func (d *dump) Namespace() string { return d.result.Load().container.Namespace }

// Due implements upload.Delayed.
func (d *dump) Due() time.Time { return d.result.Load().laterLog.due }

// Path returns the name of the entry, with the prefix spool/.
func (d *dump) Path() string { return "spool/" + d.name }

// Release does nothing, because only an upload opens the entry.
func (*dump) Release() {}

// Open opens the entry. Only this program changes it, but an administrator can remove its files;
// see lost.go.
func (d *dump) Open() (opened *upload.Opened, err error) {
	e, err := d.opts.Spool.Entry(d.name)
	if err != nil {
		return nil, asGone(err)
	}
	defer func() {
		if opened == nil {
			e.Close()
		}
	}()
	r := d.result.Load()
	if r.err != nil {
		return nil, fmt.Errorf("%w: %w", upload.ErrIdentity, r.err)
	}
	c, err := d.opts.loadFinished(context.Background(), e, publish.Load)
	if err != nil {
		return nil, asGone(err)
	}
	c.Identify(r.container)
	c.ClusterUID = r.clusterUID
	core, err := e.OpenCore()
	if errors.Is(err, fs.ErrNotExist) {
		return (&file{opts: d.opts, entry: e, crash: c}).openLost()
	}
	if err != nil {
		return nil, err
	}
	st, err := core.Stat()
	if err != nil {
		core.Close()
		return nil, err
	}
	f := &file{
		Reader: spool.NewCoreReader(core, st.Size()), core: core, opts: d.opts, entry: e, crash: c,
		unsaved: d.unsaved.Load(), laterLog: r.laterLog,
	}
	opened = &upload.Opened{Core: describe(c, st.Size()), File: f, ReaderAt: core, Context: f.readContext}
	if d.opts.Holders.applies(c) {
		opened.FindHeap = func(ctx context.Context) *v1alpha1.CrashSummary {
			return publish.HeapSummary(d.opts.Holders.find(ctx, f, st.Size()))
		}
	}
	return opened, nil
}

// asGone returns upload.ErrGone for the error of an entry that no longer exists, and otherwise err.
func asGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return upload.ErrGone
	}
	return err
}

// describe describes the uncompressed core of a crash, which has size bytes.
func describe(c *publish.Crash, size int64) upload.Core {
	return upload.Core{Record: c.CoreDump(), ID: c.ID(), Codec: storage.CodecNone, Size: size, Summarize: c.Summarize}
}

// file is the core of an entry, which does not change. It implements upload.File.
type file struct {
	io.Reader
	core  *os.File // nil if the core is lost
	opts  *Options
	entry *spool.Entry
	crash *publish.Crash
	// unsaved and laterLog are from the dump.
	unsaved  bool
	laterLog laterLog
}

func (f *file) Close() (err error) {
	if f.core != nil {
		err = f.core.Close()
	}
	return errors.Join(err, f.entry.Close())
}

// Remove records that the core is stored, and removes the entry. It is the last chance to record
// the crash. An error of the records is only logged, because the disk may be full, and the removal
// creates free space.
func (f *file) Remove() error {
	if f.crash.Meta.IsCrashFromVolume() { // package corequeue has recorded it
		return f.opts.Spool.Remove(f.crash.Entry)
	}
	r := f.opts.Recorder
	if err := errors.Join(r.Add(context.Background(), f.entry, f.crash), r.CoreStored(f.crash)); err != nil {
		klog.Background().Error(err, "[coredump] Failed to record that a core is stored", "dump", f.crash.Entry)
	}
	return f.opts.Spool.Remove(f.crash.Entry)
}
