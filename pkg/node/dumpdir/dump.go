// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"sync"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/upload"
)

// Dump is a finished file. It implements upload.Dump, and is safe for concurrent use.
type Dump struct {
	source *Source
	path   string
	state  state
	// core describes the file. Uploads complete copies of its record.
	core upload.Core
	// stray is true for a stray core; see stray.go.
	stray bool

	mu sync.Mutex
	// held is the open file between Hold and Release, and otherwise nil.
	held *File
}

func (s *Source) newDump(f *File, i inspection) *Dump {
	return &Dump{source: s, path: f.path, state: stateOf(&f.stat), core: s.opts.Rules.core(f, i), stray: i.stray}
}

// maxSearched limits the files and directories that a search in the directory of one pod reads.
const maxSearched = 1024

// HoldLast returns the last n finished and wanted core files in the directory of a container,
// oldest first. The dumps are held; see Dump.Hold. With an error, a later call can find further
// ones. HoldLast can be called while Run runs. Like a scan, it removes a new core of a loop that
// fills the disk.
func (s *Source) HoldLast(ctx context.Context, c PathIdentity, n int, wanted func(*Dump) bool) (last []*Dump, undecided error) {
	for name := range s.root.firstFiles(ctx, path.Join(c.Namespace, c.Pod, c.Container), maxSearched, func(string) {}) {
		f, i, err := s.open(name)
		if errors.Is(err, errPodsUnknown) {
			undecided = err
		}
		if err != nil {
			continue // the scans report it
		}
		d := s.newDump(f, i)
		d.held = f
		isCore := i.unusable == nil && i.format.Kind() == v1alpha1.KindCore
		if !isCore || !wanted(d) || f.hasWriter() == writerOpen {
			d.Release()
			continue
		}
		if admitted, _ := s.admit(ctx, f, i); !admitted { // the scans report errors
			d.Release()
			continue
		}
		last = append(last, d)
		slices.SortStableFunc(last, func(a, b *Dump) int { return a.Changed().Compare(b.Changed()) })
		if len(last) > n {
			last[0].Release()
			last = last[1:]
		}
	}
	return last, cmp.Or(undecided, ctx.Err())
}

// Hold keeps the file open until Release, so the dump remains readable if the kernel replaces the
// file by the next core with the same name. It returns false if the file cannot be opened.
func (d *Dump) Hold() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.held == nil {
		d.held, _ = d.source.root.open(d.path) // Dump.Open reports errors, and notices another file
	}
	return d.held != nil
}

// Release closes the file of Hold. It does not disturb a running upload, and can be repeated.
func (d *Dump) Release() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.held != nil {
		d.held.Close()
		d.held = nil
	}
}

// Changed returns the time of the last change of the file, which only the kernel can set.
func (d *Dump) Changed() time.Time { return d.state.changed() }

// ID returns the ID that the dump has in the store.
func (d *Dump) ID() string { return d.core.ID }

// Namespace returns the namespace that the path of the file claims.
func (d *Dump) Namespace() string { return d.core.Record.Namespace }

// Path returns the path relative to the watched directory. It is quoted if it contains unprintable
// characters, because it appears in logs.
func (d *Dump) Path() string { return printable(d.path) }

// Open opens the file. It returns upload.ErrChanged if the file has changed since it was finished.
func (d *Dump) Open() (*upload.Opened, error) {
	f, err := d.openFile()
	var ignored *IgnoredError
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, upload.ErrGone
	case errors.As(err, &ignored):
		return nil, upload.ErrChanged // the next scan logs the reason
	case err != nil:
		return nil, err
	case stateOf(&f.stat) != d.state:
		f.Close()
		return nil, upload.ErrChanged
	}
	core := d.core
	core.Record = core.Record.DeepCopy()
	quarantine := func(reason upload.QuarantineReason, problem string) error {
		return d.source.moveAndReport(f, reason, problem)
	}
	identify := func(ctx context.Context, record *v1alpha1.CoreDump) error {
		if d.stray {
			if err := d.source.checkStray(ctx, f); err != nil {
				return err
			}
		}
		return d.source.identify(ctx, f, record)
	}
	return &upload.Opened{Core: core, File: f, ReaderAt: f, Identify: identify, Quarantine: quarantine}, nil
}

func (d *Dump) openFile() (*File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.held != nil {
		return d.held.duplicate()
	}
	return d.source.root.open(d.path)
}
