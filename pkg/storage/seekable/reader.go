// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package seekable

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// errReaderClosed is returned by a reader after Close.
var errReaderClosed = errors.New("read from a closed reader")

// reader returns a range of the content. One goroutine reads frames, and one goroutine for each
// frame decompresses it.
type reader struct {
	table   *Table
	decoder *Decoder
	cancel  context.CancelFunc
	free    chan *frame // unused
	pending chan *frame // in the order of the stream, closed by fetch
	fetched error       // how fetch ended; valid once pending is closed

	skip    int64  // of the first frame
	left    int64  // remaining bytes
	current *frame // the source of rest, or nil
	rest    []byte // of current
	err     error  // the final error
	closed  bool
}

// Open returns a reader for length bytes of the content from offset on. Both must be within the
// Size of the table. It calls open once, reads only the frames that contain the range, and
// decompresses them ahead of the caller with the given number of workers. Up to workers+1 frames
// are in memory, both compressed and decompressed.
//
// The reader verifies each frame like a Decoder before it returns its content. It returns io.EOF
// only after all bytes. Other errors than ErrCorrupt come from open and its reader. The caller
// closes the reader, which is not safe for concurrent use.
func Open(ctx context.Context, t *Table, open Opener, offset, length int64, workers int) (io.ReadCloser, error) {
	if offset < 0 || length < 0 || offset > t.Size() || length > t.Size()-offset {
		return nil, fmt.Errorf("open %d bytes at offset %d: the content has only %d bytes", length, offset, t.Size())
	}
	workers = max(workers, 1)
	first, end := t.Range(offset, length)
	if first == end {
		return io.NopCloser(strings.NewReader("")), nil
	}
	d, err := NewDecoder(t, workers)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	from := t.Frame(first)
	last := t.Frame(end - 1)
	src, err := open(ctx, from.Offset, last.Offset+last.StoredSize-from.Offset)
	if err != nil {
		cancel()
		return nil, err
	}
	r := &reader{
		table: t, decoder: d, cancel: cancel,
		free: make(chan *frame, workers+1), pending: make(chan *frame, workers+1),
		skip: offset - from.ContentOffset, left: length,
	}
	for range workers + 1 {
		r.free <- &frame{}
	}
	go r.fetch(ctx, src, first, end)
	return r, nil
}

// fetch splits src into frames and starts to decompress them.
func (r *reader) fetch(ctx context.Context, src io.ReadCloser, first, end int) {
	defer close(r.pending)
	defer src.Close()
	for i := first; i < end; i++ {
		var f *frame
		select {
		case f = <-r.free:
		case <-ctx.Done():
			r.fetched = ctx.Err()
			return
		}
		f.stored = sized(f.stored, int(r.table.Frame(i).StoredSize))
		if r.fetched = readFull(src, f.stored); r.fetched != nil {
			return
		}
		f.ready = make(chan struct{})
		r.pending <- f
		go func() {
			defer close(f.ready)
			f.content, f.err = r.decoder.Decode(i, f.stored, f.content)
		}()
	}
}

// sized returns a buffer of n bytes. It reuses b if possible.
func sized(b []byte, n int) []byte {
	if cap(b) < n {
		return make([]byte, n)
	}
	return b[:n]
}

func (r *reader) Read(p []byte) (int, error) {
	if len(p) == 0 || r.err != nil {
		return 0, r.err
	}
	for len(r.rest) == 0 {
		if r.err = r.next(); r.err != nil {
			return 0, r.err
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	r.left -= int64(n)
	return n, nil
}

// WriteTo writes the remaining content to w, one frame at a time, without copying it.
func (r *reader) WriteTo(w io.Writer) (n int64, err error) {
	for {
		if len(r.rest) == 0 && r.err == nil {
			r.err = r.next()
		}
		if r.err == io.EOF {
			return n, nil
		}
		if r.err != nil {
			return n, r.err
		}
		m, err := w.Write(r.rest)
		if err == nil && m != len(r.rest) {
			err = io.ErrShortWrite
		}
		n += int64(m)
		r.rest = r.rest[m:]
		r.left -= int64(m)
		if err != nil {
			return n, err
		}
	}
}

// next continues with the next frame, which may contain no bytes of the range.
func (r *reader) next() error {
	if r.left == 0 {
		return io.EOF
	}
	if r.current != nil {
		r.free <- r.current
		r.current = nil
	}
	f, ok := <-r.pending
	if !ok {
		return r.fetched // never nil: bytes are left
	}
	<-f.ready
	if f.err != nil {
		return f.err
	}
	r.current = f
	r.rest = f.content[r.skip:]
	r.rest = r.rest[:min(int64(len(r.rest)), r.left)]
	r.skip = 0
	return nil
}

// Close stops the reader and waits for all goroutines.
func (r *reader) Close() error {
	if r.closed {
		return nil
	}
	r.closed = true
	if r.err == nil {
		r.err = errReaderClosed
	}
	r.cancel()
	for f := range r.pending {
		<-f.ready
	}
	return nil
}
