// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package seekable

import (
	"bytes"
	"fmt"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/zstd"

	"example.io/coredump/pkg/util/sparse"
)

// Decoder decompresses single frames of a stream. It is safe for concurrent use, and has no
// goroutines.
type Decoder struct {
	table *Table
	zstd  *zstd.Decoder
	zeros atomic.Pointer[zeroFrame] // the last one that was decompressed, or nil
}

// zeroFrame is a verified frame that contains only zeros. It is immutable.
type zeroFrame struct {
	stored []byte
	entry  Frame
}

// equals reports whether a frame has the same bytes, and the same size and checksum in the table.
func (z *zeroFrame) equals(stored []byte, entry Frame) bool {
	return z.entry.Size == entry.Size && z.entry.Checksum == entry.Checksum && bytes.Equal(z.stored, stored)
}

// NewDecoder returns a Decoder that decompresses up to workers frames at a time.
func NewDecoder(t *Table, workers int) (*Decoder, error) {
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(workers), zstd.WithDecoderMaxMemory(MaxFrameSize),
		zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderLowmem(true), zstd.IgnoreChecksum(t.checksums))
	if err != nil {
		return nil, fmt.Errorf("create zstd decoder: %w", err)
	}
	return &Decoder{table: t, zstd: z}, nil
}

// Decode returns the content of frame i from its stored bytes. It reuses buffer, which can be nil.
//
// It returns ErrCorrupt if the size or the checksum is wrong. It uses the checksum in the table or,
// without one, that of the frame; both are the same function of the same bytes.
func (d *Decoder) Decode(i int, stored, buffer []byte) ([]byte, error) {
	want := d.table.Frame(i)
	content := sized(buffer, int(want.Size))
	if z := d.zeros.Load(); z != nil && z.equals(stored, want) {
		clear(content)
		return content, nil
	}
	// The capacity limits a frame with more data than in the table.
	content, err := d.zstd.DecodeAll(stored, content[:0:want.Size])
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: zstd frame %d: %w", ErrCorrupt, i, err)
	case int64(len(content)) != want.Size:
		return nil, fmt.Errorf("%w: zstd frame %d has %d bytes, but the seek table says %d",
			ErrCorrupt, i, len(content), want.Size)
	case d.table.checksums && uint32(xxhash.Sum64(content)) != want.Checksum:
		return nil, fmt.Errorf("%w: the checksum of zstd frame %d does not match the seek table", ErrCorrupt, i)
	}
	if sparse.AllZero(content) {
		d.zeros.Store(&zeroFrame{bytes.Clone(stored), want})
	}
	return content, nil
}
