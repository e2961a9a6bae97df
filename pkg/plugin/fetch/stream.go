// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"context"
	"io"
	"strings"
)

// Stream writes a core to w and verifies it. After an error, the written data may be wrong. Stream
// repeats failed requests, but later calls cannot resume. With o.KeepCompressed, it writes the
// object as it is.
func Stream(ctx context.Context, object *Object, dump Dump, w io.Writer, o Options) error {
	if err := dump.validate(); err != nil {
		return err
	}
	s := newSource(object, o.withDefaults())
	if err := s.probe(ctx, dump.ObjectSize); err != nil {
		return err
	}
	if dump.Compressed && o.KeepCompressed {
		return s.copyObject(ctx, dump, strings.NewReader(""), 0, w)
	}
	t, err := s.table(ctx, dump, s.open)
	if err != nil {
		return err
	}
	s.meter.start(dump.ObjectSize, 0)
	return newCoreWriter(limit(w, dump.Size), s.meter).copyFrom(ctx, s, dump, t)
}

// copyObject writes the bytes from offset n to w, and verifies the core in the whole object.
// existing contains the first n bytes.
func (s *source) copyObject(ctx context.Context, d Dump, existing io.Reader, n int64, w io.Writer) error {
	s.meter.start(d.ObjectSize, n)
	r, err := s.open(ctx, n, d.ObjectSize-n)
	if err != nil {
		return err
	}
	defer r.Close()
	c := newCoreWriter(limit(io.Discard, d.Size), s.meter)
	object := io.MultiReader(existing, io.TeeReader(r, limit(w, d.ObjectSize-n)))
	if err := c.decompress(object, true, s.workers); err != nil {
		return err
	}
	return c.verify(d)
}
