// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"example.io/coredump/pkg/storage/seekable"
	"example.io/coredump/pkg/util/lru"
)

const (
	// frameCacheSize limits the decompressed frames of a Reader in bytes.
	frameCacheSize = 24 << 20
	// interruption is the time for which Interrupt prevents new requests. A debugger sends several
	// before it notices an interruption.
	interruption = 200 * time.Millisecond
)

// Reader reads parts of a core. It requests only those, as they are stored, and decompresses them.
// It keeps up to 72 MiB in memory, and repeats failed requests like a download. It is safe for
// concurrent use.
type Reader struct {
	ctx  context.Context
	size int64 // of the core
	// cancel ends the current call. interrupted is the time of the last Interrupt.
	cancel      atomic.Pointer[context.CancelFunc]
	interrupted atomic.Pointer[time.Time]

	mu     sync.Mutex
	stored *blockCache
	// These are nil if the object is not compressed.
	table   *seekable.Table
	decoder *seekable.Decoder
	frames  *lru.Cache[int, []byte] // their content, by number
}

// NewReader returns a Reader for the core in an object, which is valid until the end of ctx. It
// returns ErrNoRanges if the server only sends the whole object, or if that has no seek table.
func NewReader(ctx context.Context, object *Object, d Dump, o Options) (_ *Reader, err error) {
	if err := d.validate(); err != nil {
		return nil, err
	}
	s := newSource(object, o.withDefaults())
	if err := s.probe(ctx, d.ObjectSize); err != nil {
		return nil, err
	}
	if d.ObjectSize > 0 && object.etag == "" {
		return nil, ErrNoRanges
	}
	r := &Reader{ctx: ctx, size: d.Size, stored: newBlockCache(s)}
	if !d.Compressed {
		return r, nil
	}
	// The headers of the core are at the beginning, and the seek table is at the end.
	end := blocksOf(0, d.ObjectSize).end
	if err := r.stored.prefetch(ctx, []span{{0, minRequest}, {end - minRequest, end}}); err != nil {
		return nil, err
	}
	if r.table, err = s.table(ctx, d, r.stored.open); r.table == nil {
		return nil, cmp.Or(err, ErrNoRanges)
	}
	r.frames = lru.New[int, []byte](frameCacheSize)
	r.decoder, err = seekable.NewDecoder(r.table, 1)
	return r, err
}

// ReadAt implements io.ReaderAt. It returns ErrMismatch for a damaged frame.
func (r *Reader) ReadAt(b []byte, offset int64) (int, error) {
	if offset < 0 {
		return 0, io.EOF
	}
	ctx, end := r.begin()
	defer end()
	read := r.stored.read
	if r.table != nil {
		read = r.decompress
	}
	n := int(min(int64(len(b)), max(0, r.size-offset)))
	if err := read(ctx, b[:n], offset); err != nil {
		return 0, err
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// Prefetch reads the stored bytes for the offsets of the core, or as many as the cache holds. It
// ignores errors, because ReadAt repeats the requests.
func (r *Reader) Prefetch(offsets []int64) {
	ctx, end := r.begin()
	defer end()
	var spans []span
	for _, offset := range offsets {
		switch {
		case offset < 0 || offset >= r.size:
		case r.table == nil:
			spans = append(spans, blocksOf(offset, 1))
		default:
			number, _ := r.table.Range(offset, 1)
			f := r.table.Frame(number)
			spans = append(spans, blocksOf(f.Offset, f.StoredSize))
		}
	}
	_ = r.stored.prefetch(ctx, spans)
}

// Interrupt cancels the current requests, and prevents new ones for a short time. ReadAt then
// returns context.Canceled.
func (r *Reader) Interrupt() {
	now := time.Now()
	r.interrupted.Store(&now)
	if cancel := r.cancel.Load(); cancel != nil {
		(*cancel)()
	}
}

// begin locks r until end is called, and returns the context for the requests of a call.
func (r *Reader) begin() (_ context.Context, end func()) {
	r.mu.Lock()
	ctx, cancel := context.WithCancel(r.ctx)
	r.cancel.Store(&cancel)
	if at := r.interrupted.Load(); at != nil && time.Since(*at) < interruption {
		cancel()
	}
	return ctx, func() { cancel(); r.mu.Unlock() }
}

// decompress fills b with the bytes from an offset on. They must be within the core.
func (r *Reader) decompress(ctx context.Context, b []byte, offset int64) error {
	first, end := r.table.Range(offset, int64(len(b)))
	for number := first; number < end; number++ {
		content, err := r.frame(ctx, number)
		if err != nil {
			return err
		}
		n := copy(b, content[offset-r.table.Frame(number).ContentOffset:])
		b = b[n:]
		offset += int64(n)
	}
	return nil
}

// frame returns the content of the frame with a number.
func (r *Reader) frame(ctx context.Context, number int) ([]byte, error) {
	if content, ok := r.frames.Get(number); ok {
		return content, nil
	}
	f := r.table.Frame(number)
	stored := make([]byte, f.StoredSize)
	if err := r.stored.read(ctx, stored, f.Offset); err != nil {
		return nil, err
	}
	content, err := r.decoder.Decode(number, stored, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMismatch, err)
	}
	r.frames.Add(number, content, max(f.Size, blockSize)) // tiny frames also need memory for their entry
	return content, nil
}
