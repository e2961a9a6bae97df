// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corequeue

import (
	"context"
	"errors"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/stacktrace/logtrace"
	"example.io/coredump/pkg/storage/contextarchive"
)

// State is the state of an Item:
//
//	state    meaning                              next state
//	Waiting  It waits for an exit.                Claimed, or Offered after ExitWait or when
//	                                              another file replaces it
//	Claimed  An exit decides whether to join it.  Offered
//	Offered  The pool uploads it.                 Stored or Lost
//	Stored   It is in the store.                  none
//	Lost     The pool has not stored it.          none, but the scans can find it again
//
// If the pool is full, a file without a join is lost instead of offered.
//
// The only timer is that of Waiting. The attempts of an exit limit the time in Claimed, and those
// of the upload check HoldTime. No state is saved: after a restart, each file is new, and
// exits.Join shows which exit it belongs to.
type State int

// The states of an Item.
const (
	Waiting State = iota
	Claimed
	Offered
	Stored
	Lost
)

// Item is a core file on its way to the store, alone or joined with an exit. It implements
// upload.Dump.
type Item struct {
	File
	queue *Queue
	found time.Time
	// state is protected by Queue.mu.
	state State

	// The exit sets the other fields in the state Claimed; see Join and MarkDuplicate.
	joined    *publish.Crash // nil if the file is uploaded alone
	exit      string
	duplicate bool
}

// Found returns the time at which the file has entered the queue.
func (f *Item) Found() time.Time { return f.found }

// Preview returns the record that a claimed file would get, except for the fields about the stored
// object. identify completes the record first. It can be nil, like trace, the fatal trace in the
// log of the container.
func (f *Item) Preview(identify func(*v1alpha1.CoreDump), trace *logtrace.Trace) (*upload.Core, error) {
	o, err := f.File.Open()
	if err != nil {
		return nil, err
	}
	defer o.File.Close()
	if identify != nil {
		identify(o.Record)
	}
	o.Summarize = publish.FileSummarizer(trace)
	return &o.Core, o.Preview()
}

// Join sets the record, the trace and the log of a claimed file from c, the crash of the file
// and its exit. exit is exits.Exit.Entry. The upload removes that exit.
func (f *Item) Join(c *publish.Crash, exit string) { f.joined, f.exit = c, exit }

// MarkDuplicate marks a claimed file that has the same process as a joined one, as when createdump
// of .NET and the kernel both write a core. The dump is then stored, but not counted as a crash.
func (f *Item) MarkDuplicate() { f.duplicate = true }

// Offer passes a claimed file to the pool, unless that has been done, and returns its state. If
// the pool is full, a joined file stays claimed.
func (f *Item) Offer() State {
	f.queue.mu.Lock()
	defer f.queue.mu.Unlock()
	return f.queue.offer(f)
}

// Release forgets the file.
func (f *Item) Release() {
	f.queue.mu.Lock()
	defer f.queue.mu.Unlock()
	f.queue.remove(f)
}

// Open opens the file, with its Summarizer and the facts of its exit.
func (f *Item) Open() (*upload.Opened, error) {
	o, err := f.File.Open()
	if q := f.queue; time.Since(f.found) > HoldTime {
		q.mu.Lock()
		q.endHold(f)
		q.mu.Unlock()
	}
	if err != nil {
		return nil, err
	}
	if f.duplicate {
		o.Record.Spec.Process.Snapshot = true
	}
	if o.Summarize == nil { // an entry of the spool has its own
		o.Summarize = publish.FileSummarizer(nil)
	}
	if f.joined != nil {
		record := f.joined.CoreDump()
		o.Record.ObjectMeta = record.ObjectMeta
		o.Record.Spec = record.Spec
		o.Identify = nil
		o.Context = f.crashContext
		o.Summarize = publish.FileSummarizer(f.joined.LogTrace)
	}
	if file := o.File; o.Lost != nil && (f.joined != nil || f.duplicate) {
		o.Lost = func(ctx context.Context) error { return f.reportLoss(ctx, file) }
	}
	o.File = &openFile{File: o.File, item: f, core: o.Core}
	return o, nil
}

// reportLoss is upload.Opened.Lost for a joined or duplicate file. The exit records the crash, so
// it only removes the rest of the dump, and reports the loss of a joined file.
func (f *Item) reportLoss(ctx context.Context, rest upload.File) error {
	if err := rest.Remove(); err != nil || f.joined == nil {
		return err
	}
	lost := *f.joined
	lost.Outcome = &spool.Outcome{Suppressed: spool.ReasonFileChanged}
	f.queue.opts.Reporter.CoreLost(ctx, &lost)
	return nil
}

func (f *Item) crashContext(context.Context) ([]contextarchive.File, error) {
	if len(f.joined.Log) == 0 {
		return nil, nil
	}
	return []contextarchive.File{{Name: contextarchive.LogFile, Data: f.joined.Log}}, nil
}

// recordUpload records that the core is stored, and finishes its exit. A file without an exit is
// reported only now, because each node handler would report it again while the store is down.
func (f *Item) recordUpload(core *upload.Core) error {
	opts := &f.queue.opts
	if f.joined != nil {
		return errors.Join(opts.Recorder.CoreStored(f.joined), opts.Exits.Remove(f.exit))
	}
	switch s := &core.Record.Status; {
	case opts.Recorder == nil:
		return nil
	case s.UploadTime == nil: // an earlier attempt has stored the dump
		return nil
	case core.Record.Spec.DumpKind() != v1alpha1.KindCore:
	case s.Summary == nil, cause.IsSnapshot(s.Summary), f.duplicate:
		return nil
	}
	c := publish.NewFile(core.ID, core.Record)
	opts.Reporter.FileFound(c)
	if !c.Container.Verified {
		return nil
	}
	return opts.Recorder.CoreStored(c)
}

// openFile is a core file during one upload attempt, which completes the record.
type openFile struct {
	upload.File
	item *Item
	core upload.Core
}

// Remove records the upload, and removes the file. An error of the records is only logged, because
// the disk may be full, and the removal creates free space.
func (o *openFile) Remove() error {
	if err := o.item.recordUpload(&o.core); err != nil {
		klog.Background().Error(err, "[coredump] Failed to record that a core is stored", "dump", o.item.Path())
	}
	q := o.item.queue
	q.mu.Lock()
	o.item.state = Stored
	q.mu.Unlock()
	return o.File.Remove()
}
