// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"io"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// wholeBody reads a core from the frames of its body, and then the rest of that body. OpenBody thus
// gets all stored bytes, and verifies their checksum.
type wholeBody struct{ core, body io.ReadCloser }

// openWholeBody is OpenCore for a core in zstd that is not empty. It returns ErrNotSeekable if the
// body has no seek table.
func (d *Dumps) openWholeBody(ctx context.Context, rec *v1alpha1.CoreDump, k bodyKey) (io.ReadCloser, error) {
	w := &wholeBody{}
	openFrames := func(ctx context.Context, offset, length int64) (_ io.ReadCloser, err error) {
		if w.body, err = d.OpenBody(ctx, rec, 0, -1); err != nil {
			return nil, err
		}
		if _, err := io.CopyN(io.Discard, w.body, offset); err != nil { // frames without content
			w.body.Close()
			return nil, err
		}
		return io.NopCloser(io.LimitReader(w.body, length)), nil
	}
	core, err := d.openCoreRange(ctx, rec, 0, -1, openFrames)
	if err != nil {
		return nil, err
	}
	w.core = core
	return verifyEnd(w, k.key, k.core), nil
}

func (w *wholeBody) Read(p []byte) (int, error) {
	n, err := w.core.Read(p)
	if err == io.EOF { // all frames are read, so no other goroutine uses the body
		if _, err := io.Copy(io.Discard, w.body); err != nil {
			return n, err
		}
	}
	return n, err
}

func (w *wholeBody) Close() error {
	_ = w.core.Close() // ends the reading of the body
	return w.body.Close()
}
