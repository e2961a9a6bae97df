// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"example.io/coredump/pkg/storage/seekable"
	"example.io/coredump/pkg/util/sparse"
)

const (
	coreSuffix       = ".core"
	compressedSuffix = ".zst"
	partSuffix       = ".part"
)

// download is a call of File.
type download struct {
	dump Dump
	dir  *os.Root
	o    Options
	part *os.File // the unfinished file, locked
	// useless is true if no call can resume with the part.
	useless bool
}

// File downloads a core to dir and returns the name of its file, such as <name>.core. If this
// file already contains the core, File sends no request.
//
// During the download, the file has the suffix .part, and only the owner can read it. It is kept
// after ErrIncomplete, ErrNoSpace, ErrLogin and the end of ctx, and the next call resumes with it.
// It is removed after ErrMismatch and ErrChanged, and if it is empty. A *StatusError comes from the
// server.
func File(ctx context.Context, object *Object, dump Dump, dir *os.Root, o Options) (string, error) {
	d := &download{dump: dump, dir: dir, o: o.withDefaults()}
	if err := d.run(ctx, object); err != nil {
		return "", err
	}
	d.removeOldParts()
	return d.finalName(), nil
}

// Resumable reports whether a call of File with the given options can resume an earlier one.
func Resumable(dir *os.Root, o Options) bool {
	name := o.Name + o.withDefaults().Extension
	for _, suffix := range []string{"", compressedSuffix} {
		if info, err := dir.Lstat(name + suffix + partSuffix); err == nil && info.Size() > 0 {
			return true
		}
	}
	return false
}

// keepsCompressed reports whether the file contains the object as it is, compressed.
func (d *download) keepsCompressed() bool { return d.o.KeepCompressed && d.dump.Compressed }

func (d *download) finalName() string {
	if d.keepsCompressed() {
		return d.o.Name + d.o.Extension + compressedSuffix
	}
	return d.o.Name + d.o.Extension
}

func (d *download) partName() string { return d.finalName() + partSuffix }

func (d *download) run(ctx context.Context, object *Object) (err error) {
	if err := d.dump.validate(); err != nil {
		return err
	}
	if found, err := d.verifyExisting(ctx); found || err != nil {
		return err
	}
	if d.part, err = openLocked(d.dir, d.partName()); err != nil {
		return err
	}
	probed := false // an unexpected answer before that says nothing about the part of an earlier call
	defer func() {
		info, statErr := d.part.Stat()
		empty := statErr == nil && info.Size() == 0
		if err != nil && (d.useless || empty) || probed && (errors.Is(err, ErrMismatch) || errors.Is(err, ErrChanged)) {
			_ = d.dir.Remove(d.partName())
		}
		_ = d.part.Close()
	}()
	s := newSource(object, d.o)
	if err := s.probe(ctx, d.dump.ObjectSize); err != nil {
		return err
	}
	probed = true
	if err := d.fetch(ctx, s); err != nil {
		return localError(err)
	}
	if err := d.part.Sync(); err != nil {
		return localError(fmt.Errorf("write the download to the disk: %w", err))
	}
	return publish(d.dir, d.partName(), d.finalName())
}

// fetch completes the part. It starts again if the data of an earlier call is damaged, for example
// after a power failure, or if a request fails and the server does not support ranges.
func (d *download) fetch(ctx context.Context, s *source) error {
	for i := 1; ; i++ {
		resumed, err := d.fetchOnce(ctx, s)
		switch {
		case resumed && errors.Is(err, ErrMismatch):
			if err := d.part.Truncate(0); err != nil {
				return err
			}
			continue
		case err == nil || s.object.etag != "" || !retryable(err):
			return err
		}
		if err := s.waitToRestart(ctx, err, i); err != nil {
			return err
		}
	}
}

// fetchOnce resumes with the bytes in the part, if there are any.
func (d *download) fetchOnce(ctx context.Context, s *source) (resumed bool, err error) {
	t, err := s.table(ctx, d.dump, s.open)
	if err != nil {
		return false, err
	}
	size := d.dump.Size
	if d.keepsCompressed() {
		size = d.dump.ObjectSize
	}
	d.useless = s.object.etag == "" || d.dump.Compressed && t == nil && !d.keepsCompressed()
	info, err := d.part.Stat()
	if err != nil {
		return false, err
	}
	n := info.Size()
	if d.useless || n > size {
		n = 0
	}
	if err := d.part.Truncate(n); err != nil {
		return false, err
	}
	existing := cancelable(ctx, io.NewSectionReader(d.part, 0, n))
	if d.keepsCompressed() {
		if err := checkSpace(d.part, size-n); err != nil {
			return false, err
		}
		return n > 0, s.copyObject(ctx, d.dump, existing, n, io.NewOffsetWriter(d.part, n))
	}
	space, start := remaining(d.dump, t, n)
	if err := checkSpace(d.part, space); err != nil {
		return false, err
	}
	s.meter.start(d.dump.ObjectSize, start)
	c := newCoreWriter(io.Discard, s.meter)
	if err := c.copy(existing); err != nil {
		return false, err
	}
	out := &sparse.Writer{File: d.part, Size: n}
	c.out = &limitWriter{out, size - n, size}
	if err := c.copyFrom(ctx, s, d.dump, t); err != nil {
		return n > 0, err
	}
	return false, out.End()
}

// remaining returns the approximate disk space for a core from offset n, and the offset of that
// part in the object.
func remaining(d Dump, t *seekable.Table, n int64) (space, start int64) {
	if t == nil {
		return d.Size - n, n
	}
	start = d.ObjectSize
	for i := range t.Frames() {
		f := t.Frame(i)
		if f.ContentOffset+f.Size <= n {
			continue
		}
		start = min(start, f.Offset)
		if f.StoredSize > f.Size/1000 { // otherwise it contains zeros, which become holes
			space += f.Size
		}
	}
	return space, start
}
