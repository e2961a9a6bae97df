// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"io"
	"os"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/util/sparse"
)

// NewCoreReader returns a reader for the first size bytes of a finished core. Like WriteBehind, it
// keeps a large core from filling the page cache: it drops what it has read.
func NewCoreReader(core *os.File, size int64) io.Reader {
	r := sparse.NewReader(core, size)
	var st unix.Stat_t
	if unix.Fstat(int(core.Fd()), &st) != nil || st.Blocks*512 <= smallCore {
		return r
	}
	_ = unix.Fadvise(int(core.Fd()), 0, 0, unix.FADV_SEQUENTIAL) // the kernel reads further ahead
	return &droppingReader{reader: r, file: core}
}

// droppingReader has read a file up to offset, and has dropped it from the cache up to dropped.
type droppingReader struct {
	reader          io.Reader
	file            *os.File
	offset, dropped int64
}

func (r *droppingReader) Read(p []byte) (int, error) {
	n, err := r.reader.Read(p)
	r.offset += int64(n)
	if end := alignPiece(r.offset); end-r.dropped >= pieceSize {
		drop(r.file, r.dropped, end-r.dropped)
		r.dropped = end
	}
	return n, err
}

// drop advises the kernel to remove a range of a file from the page cache. Pages that are not
// written yet remain.
func drop(f *os.File, offset, size int64) {
	_ = unix.Fadvise(int(f.Fd()), offset, size, unix.FADV_DONTNEED)
}
