// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package corequeue passes finished core files to the uploader. A file in the dump directory takes
// this way:
//
//	dumpdir -> corequeue -> upload
//
// The analysis of crashes enters that way only here. For each core, Item.Open sets a
// publish.FileSummarizer, which adds its summary and its crash group during the upload. The Queue
// then reports and records the crash. A new file also waits some seconds, in which the exit of its
// container can claim it.
package corequeue

import (
	"context"
	"slices"
	"sync"
	"time"

	"example.io/coredump/pkg/crash/crashrun"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/util/duration"
)

const (
	// ExitWait is the time for which a new core file waits for an exit.
	ExitWait = crashrun.ExitAfterDump
	// HoldTime is the time after which a core file is no longer held open between its upload
	// attempts, because a replaced file keeps its disk space.
	HoldTime = 15 * time.Minute
	// maxHeld limits the files that the scans hold open. A namespace can use half of the free
	// places.
	maxHeld = 64
	// MaxVersions limits those of them with one path.
	MaxVersions = 2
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

// Pool uploads dumps. It is implemented by upload.Pool.
type Pool interface {
	// Offer reports whether the pool has accepted a dump. It must not block.
	Offer(upload.Dump) bool
}

// Reporter reports crashes to users. It is implemented by reporting.Reporter.
type Reporter interface {
	// FileFound is called once for the crash of each core file. It must not block.
	FileFound(*publish.Crash)
	// CoreLost is called at most once for a joined file that was removed from the spool.
	CoreLost(context.Context, *publish.Crash)
}

// Recorder records crashes. It is implemented by crashrecord.Recorder.
type Recorder interface {
	CoreStored(*publish.Crash) error
}

// Options configure a Queue. Only Pool is required.
type Options struct {
	Pool Pool
	// Recorder is nil without a spool. Crashes are then neither recorded nor reported. Otherwise
	// Reporter is required.
	Recorder Recorder
	Reporter Reporter
	// Exits is nil if no exit can claim a file. It needs Recorder and LacksCores.
	Exits *exits.Watcher
	// LacksCores reports whether the kernel passes no crashes to the node handler. Only then does a
	// file wait for an exit.
	LacksCores func() bool
}

// Queue contains the core files that are neither stored nor lost. It lacks the new ones that are
// not held, which the scans offer again. It is safe for concurrent use.
type Queue struct {
	opts    Options
	started time.Time

	mu   sync.Mutex
	byID map[string]*Item
	// held contains the files that the scans hold open, because the kernel can replace a file by
	// the next core with its name.
	held []*Item
}

// New returns an empty Queue.
func New(opts Options) *Queue {
	return &Queue{opts: opts, started: time.Now(), byID: map[string]*Item{}}
}

// Len returns the number of files in the queue.
func (q *Queue) Len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.byID)
}

// Offer offers a finished core file for upload, unless an exit has claimed it or can still claim
// it. It applies no limits. It returns false if the file still waits.
func (q *Queue) Offer(d File) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if known := q.byID[d.ID()]; known != nil {
		return known.state == Offered
	}
	f := &Item{File: d, queue: q, found: time.Now()}
	wait := ExitWait - time.Since(duration.Later(d.Changed(), q.started)).Abs()
	switch {
	case q.opts.Exits == nil: // no exit can claim it
	case q.opts.Exits.IsJoined(d.ID()):
		return false
	case wait > 0 && q.opts.LacksCores():
		q.hold(f, wait)
		return false
	}
	q.byID[d.ID()] = f
	return q.offer(f) == Offered
}

// Claim reserves a held file for an exit. It returns nil unless the file is new.
func (q *Queue) Claim(d File) *Item {
	q.mu.Lock()
	defer q.mu.Unlock()
	f := q.byID[d.ID()]
	if f == nil {
		f = &Item{File: d, queue: q, found: time.Now()}
		q.byID[d.ID()] = f
	} else {
		d.Release()
	}
	if f.state != Waiting {
		return nil
	}
	f.state = Claimed
	return f
}

// hold adds a new file if the limits allow it, and offers it after wait. The caller holds q.mu.
func (q *Queue) hold(f *Item, wait time.Duration) {
	var versions, inNamespace int
	for _, other := range slices.Clone(q.held) {
		if other.Namespace() == f.Namespace() {
			inNamespace++
		}
		if other.Path() == f.Path() {
			versions++
			q.offerNew(other)
		}
	}
	if versions >= MaxVersions || inNamespace >= maxHeld-len(q.held) || !f.Hold() {
		return
	}
	q.byID[f.ID()] = f
	q.held = append(q.held, f)
	time.AfterFunc(wait, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.offerNew(f)
	})
}

// offerNew ends the wait of a file, unless an exit has claimed it. The caller holds q.mu.
func (q *Queue) offerNew(f *Item) {
	if f.state == Waiting {
		q.offer(f)
	}
}

// offer passes a file to the pool once, and returns its state. If the pool is full, a joined file
// stays claimed. The caller holds q.mu.
func (q *Queue) offer(f *Item) State {
	switch {
	case f.state != Waiting && f.state != Claimed: // it has been offered before
	case q.opts.Pool.Offer(f):
		f.state = Offered
	case f.joined == nil:
		q.remove(f)
	}
	return f.state
}

// remove forgets a file, which is lost unless it is stored. The caller holds q.mu.
func (q *Queue) remove(f *Item) {
	q.endHold(f)
	delete(q.byID, f.ID())
	if f.state != Stored {
		f.state = Lost
	}
}

// endHold ends the hold of a file. The caller holds q.mu.
func (q *Queue) endHold(f *Item) {
	f.File.Release()
	q.held = slices.DeleteFunc(q.held, func(other *Item) bool { return other == f })
}
