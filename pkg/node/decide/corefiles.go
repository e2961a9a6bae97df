// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/publish/upload"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/util/duration"
)

const (
	// holdTime is the time after which a core file is no longer held open between its upload
	// attempts, because a replaced file keeps its disk space.
	holdTime = 15 * time.Minute
	// maxHeld limits the files that the scans hold open. A namespace can use half of the free
	// places.
	maxHeld = 64
	// maxVersions limits those of them with one path.
	maxVersions = 2
)

// File is a finished core file: a dumpdir.Dump, or the copy of a file in an emptyDir.
type File interface {
	upload.Dump
	// Changed returns the time since which the file can be uploaded.
	Changed() time.Time
	// Hold keeps the file readable until Release, even if another file replaces it. It returns
	// false if that is not possible or not needed.
	Hold() bool
}

// fileState is the state of a coreFile.
type fileState int

const (
	fileNew fileState = iota
	fileClaimed
	fileOffered
	fileStored
	fileLost
)

// coreFile is a core file on its way to the store, alone or joined with an exit (join.go). It
// implements upload.Dump. These are its states:
//
//	state        meaning                              next state
//	fileNew      It waits for an exit.                fileClaimed, or fileOffered after exitWait or
//	                                                  when another file replaces it
//	fileClaimed  An exit decides whether to join it.  fileOffered
//	fileOffered  The pool uploads it.                 fileStored or fileLost
//	fileStored   It is in the store.                  none
//	fileLost     The pool has not stored it.          none, but the scans can find it again
//
// If the pool is full, a file without a join is lost instead of offered.
//
// The only timer is that of fileNew. The attempts of an exit check verdictWait and collectWait, and
// those of the upload check holdTime. No state is saved: after a restart, each file is new, and
// exits.Join shows which exit it belongs to.
type coreFile struct {
	File
	handler *Handler
	found   time.Time
	// state is protected by coreFiles.mu.
	state fileState

	// The exit sets the other fields in the state fileClaimed.

	// finished is the time at which the process finished the file.
	finished time.Time
	// joined is the crash of the file and its exit, or nil if the file is uploaded alone. exit is
	// then exits.Exit.Entry.
	joined *publish.Crash
	exit   string
	// duplicate is true if a joined file has the same process, as when createdump of .NET and the
	// kernel both write a core. The dump is then stored, but not counted as a crash.
	duplicate bool
}

// coreFiles contains the core files that are neither stored nor lost. It lacks the new ones that
// are not held, which the scans offer again.
type coreFiles struct {
	mu   sync.Mutex
	byID map[string]*coreFile
	// held contains those that the scans hold open, because the kernel can replace a file by the
	// next core with its name.
	held []*coreFile
}

// OfferFile offers a finished core file for upload, unless an exit has claimed it or can still
// claim it. It applies no limits. It returns false if the file still waits.
func (h *Handler) OfferFile(d File) bool {
	h.files.mu.Lock()
	defer h.files.mu.Unlock()
	if known := h.files.byID[d.ID()]; known != nil {
		return known.state == fileOffered
	}
	f := &coreFile{File: d, handler: h, found: time.Now()}
	wait := exitWait - time.Since(duration.Later(d.Changed(), h.started)).Abs()
	switch {
	case h.opts.Exits == nil: // no exit can claim it
	case h.opts.Exits.IsJoined(d.ID()):
		return false
	case wait > 0 && h.opts.LacksCores():
		h.files.hold(f, wait)
		return false
	}
	h.files.byID[d.ID()] = f
	return h.files.offer(f) == fileOffered
}

// hold adds a new file if the limits allow it, and offers it after wait. The caller holds c.mu.
func (c *coreFiles) hold(f *coreFile, wait time.Duration) {
	var versions, inNamespace int
	for _, other := range slices.Clone(c.held) {
		if other.Namespace() == f.Namespace() {
			inNamespace++
		}
		if other.Path() == f.Path() {
			versions++
			c.offerNew(other)
		}
	}
	if versions >= maxVersions || inNamespace >= maxHeld-len(c.held) || !f.Hold() {
		return
	}
	c.byID[f.ID()] = f
	c.held = append(c.held, f)
	time.AfterFunc(wait, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.offerNew(f)
	})
}

// offerNew ends the wait of a file, unless an exit has claimed it. The caller holds c.mu.
func (c *coreFiles) offerNew(f *coreFile) {
	if f.state == fileNew {
		c.offer(f)
	}
}

// offer passes a file to the pool once, and returns its state. If the pool is full, a joined file
// stays claimed. The caller holds c.mu.
func (c *coreFiles) offer(f *coreFile) fileState {
	switch {
	case f.state != fileNew && f.state != fileClaimed: // it has been offered before
	case f.handler.opts.Offer(f):
		f.state = fileOffered
	case f.joined == nil:
		c.remove(f)
	}
	return f.state
}

// remove forgets a file, which is lost unless it is stored. The caller holds c.mu.
func (c *coreFiles) remove(f *coreFile) {
	c.endHold(f)
	delete(c.byID, f.ID())
	if f.state != fileStored {
		f.state = fileLost
	}
}

// endHold ends the hold of a file. The caller holds c.mu.
func (c *coreFiles) endHold(f *coreFile) {
	f.File.Release()
	c.held = slices.DeleteFunc(c.held, func(other *coreFile) bool { return other == f })
}

// claim reserves a held file for an exit. It returns nil unless the file is new.
func (h *Handler) claim(d File) *coreFile {
	h.files.mu.Lock()
	defer h.files.mu.Unlock()
	f := h.files.byID[d.ID()]
	if f == nil {
		f = &coreFile{File: d, handler: h, found: time.Now()}
		h.files.byID[d.ID()] = f
	} else {
		d.Release()
	}
	if f.state != fileNew {
		return nil
	}
	f.state = fileClaimed
	return f
}

// offerClaimed is coreFiles.offer for the exit that has claimed the file.
func (f *coreFile) offerClaimed() fileState {
	files := &f.handler.files
	files.mu.Lock()
	defer files.mu.Unlock()
	return files.offer(f)
}

// Release forgets the file.
func (f *coreFile) Release() {
	files := &f.handler.files
	files.mu.Lock()
	defer files.mu.Unlock()
	files.remove(f)
}

// Open opens the file, with the facts of its exit.
func (f *coreFile) Open() (*upload.Opened, error) {
	o, err := f.File.Open()
	if files := &f.handler.files; time.Since(f.found) > holdTime {
		files.mu.Lock()
		files.endHold(f)
		files.mu.Unlock()
	}
	if err != nil {
		return nil, err
	}
	if f.duplicate {
		o.Record.Spec.Process.Snapshot = true
	}
	if f.joined != nil {
		record := f.joined.CoreDump()
		o.Record.ObjectMeta = record.ObjectMeta
		o.Record.Spec = record.Spec
		o.Identify = nil
		o.LogTrace = f.joined.LogTrace
		o.Context = f.crashContext
	}
	o.File = &openCoreFile{File: o.File, dump: f, core: o.Core}
	return o, nil
}

func (f *coreFile) crashContext(context.Context) ([]contextarchive.File, error) {
	if len(f.joined.Log) == 0 {
		return nil, nil
	}
	return []contextarchive.File{{Name: contextarchive.LogFile, Data: f.joined.Log}}, nil
}

// recordUpload records that the core is stored, and finishes its exit. A file without an exit is
// reported only now, because each node handler would report it again while the store is down.
func (f *coreFile) recordUpload(core *upload.Core) error {
	opts := &f.handler.opts
	if f.joined != nil {
		return errors.Join(opts.Recorder.CoreStored(f.joined), opts.Exits.Remove(f.exit))
	}
	switch s := &core.Record.Status; {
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

// openCoreFile is a core file during one upload attempt, which completes the record.
type openCoreFile struct {
	upload.File
	dump *coreFile
	core upload.Core
}

// Remove records the upload, and removes the file. An error of the records is only logged, because
// the disk may be full, and the removal creates free space.
func (o *openCoreFile) Remove() error {
	if err := o.dump.recordUpload(&o.core); err != nil {
		klog.Background().Error(err, "[coredump] Failed to record that a core is stored", "dump", o.dump.Path())
	}
	files := &o.dump.handler.files
	files.mu.Lock()
	o.dump.state = fileStored
	files.mu.Unlock()
	return o.File.Remove()
}
