// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// blockSize is the unit of the cache of a Reader in bytes.
	blockSize = 16 << 10
	// maxBlocks limits the memory of a Reader.
	maxBlocks = 8192
	// minAhead and maxAhead limit the number of blocks in a request.
	minAhead, maxAhead = 4, 128
	// prefetchWorkers is the number of parallel requests of Prefetch.
	prefetchWorkers = 8
	// interruption is the time for which Interrupt prevents new requests. A debugger sends several
	// before it notices an interruption.
	interruption = 200 * time.Millisecond
)

// Reader reads parts of an object, and requests only those. It keeps up to 128 MiB in memory. It
// repeats failed requests like a download. It is safe for concurrent use.
type Reader struct {
	ctx    context.Context
	source *source
	size   int64
	// cancel ends the current ReadAt. interrupted is the time of the last Interrupt.
	cancel      atomic.Pointer[context.CancelFunc]
	interrupted atomic.Pointer[time.Time]

	mu     sync.Mutex
	blocks map[int64][]byte
	// next is the block after the last request, and ahead the number of blocks in that request.
	// Sequential reads request more and more.
	next, ahead int64
}

// NewReader returns a Reader for an object of size bytes, which is valid until the end of ctx. It
// returns ErrNoRanges if the server only sends the whole object.
func NewReader(ctx context.Context, object *Object, size int64, o Options) (*Reader, error) {
	r := &Reader{ctx: ctx, source: newSource(object, o.withDefaults()), size: size, blocks: map[int64][]byte{}}
	if err := r.source.probe(ctx, size); err != nil {
		return nil, err
	}
	if size > 0 && object.etag == "" {
		return nil, ErrNoRanges
	}
	return r, nil
}

// ReadAt implements io.ReaderAt.
func (r *Reader) ReadAt(b []byte, offset int64) (n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	r.cancel.Store(&cancel)
	for n < len(b) {
		at := offset + int64(n)
		if at < 0 || at >= r.size {
			return n, io.EOF
		}
		number := at / blockSize
		block, err := r.block(ctx, number, (offset+int64(len(b))-1)/blockSize-number+1)
		if err != nil {
			return n, err
		}
		n += copy(b[n:], block[at%blockSize:])
	}
	return n, nil
}

// Interrupt cancels the current request, and prevents new ones for a short time. ReadAt then
// returns context.Canceled.
func (r *Reader) Interrupt() {
	now := time.Now()
	r.interrupted.Store(&now)
	if cancel := r.cancel.Load(); cancel != nil {
		(*cancel)()
	}
}

// Prefetch reads the blocks that contain the offsets, with several requests at a time. It ignores
// errors, because ReadAt repeats the requests.
func (r *Reader) Prefetch(offsets []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var missing []int64 // numbers of blocks
	for _, offset := range offsets {
		if number := offset / blockSize; offset >= 0 && offset < r.size && r.blocks[number] == nil {
			missing = append(missing, number)
		}
	}
	slices.Sort(missing)
	var storing sync.Mutex
	g, ctx := errgroup.WithContext(r.ctx)
	g.SetLimit(prefetchWorkers)
	for i := 0; i < len(missing); {
		first := missing[i]
		last := missing[i]
		for ; i < len(missing) && missing[i] <= last+minAhead && missing[i] < first+maxAhead; i++ {
			last = missing[i]
		}
		g.Go(func() error {
			data, err := r.request(ctx, first, last-first+1)
			if err == nil {
				storing.Lock()
				defer storing.Unlock()
				r.store(first, data)
			}
			return err
		})
	}
	_ = g.Wait()
}

// request reads count blocks from the server, or fewer at the end of the object.
func (r *Reader) request(ctx context.Context, number, count int64) ([]byte, error) {
	start := number * blockSize
	data := make([]byte, min(count*blockSize, r.size-start))
	_, err := r.source.read(ctx, data, start)
	return data, err
}

// block returns the block with a number. If necessary, it requests at least count blocks from this
// one on.
func (r *Reader) block(ctx context.Context, number, count int64) ([]byte, error) {
	if b := r.blocks[number]; b != nil {
		return b, nil
	}
	if at := r.interrupted.Load(); at != nil && time.Since(*at) < interruption {
		return nil, context.Canceled
	}
	count = max(count, minAhead)
	if number == r.next && number > 0 {
		count = max(count, 2*r.ahead)
	}
	count = min(count, maxAhead)
	data, err := r.request(ctx, number, count)
	if err != nil {
		return nil, err
	}
	r.next = number + count
	r.ahead = count
	r.store(number, data)
	return r.blocks[number], nil
}

// store keeps the blocks from a number on.
func (r *Reader) store(number int64, data []byte) {
	if len(r.blocks)+len(data)/blockSize >= maxBlocks {
		clear(r.blocks)
	}
	for ; len(data) > 0; number++ {
		n := min(blockSize, len(data))
		r.blocks[number] = data[:n]
		data = data[n:]
	}
}
