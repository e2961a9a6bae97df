// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"iter"
	"slices"

	"golang.org/x/sync/errgroup"

	"example.io/coredump/pkg/util/lru"
)

const (
	// blockSize is the unit of a blockCache in bytes.
	blockSize = 16 << 10
	// cacheSize limits a blockCache in bytes.
	cacheSize = 48 << 20
	// maxPrefetch limits the blocks of a prefetch. The rest of the cache is for the reads between
	// the prefetch and the use of its last block.
	maxPrefetch = cacheSize / blockSize * 3 / 4
	// minRequest and maxRequest limit the blocks of a request. With 100 Mbit/s, the minimum takes
	// 20 ms, which is less than the round trip that it can save.
	minRequest, maxRequest = 256 << 10 / blockSize, 2 << 20 / blockSize
)

// span is a range of blocks, without end.
type span struct{ first, end int64 }

// blocksOf returns the blocks that contain length bytes from an offset on.
func blocksOf(offset, length int64) span {
	return span{offset / blockSize, (offset + length + blockSize - 1) / blockSize}
}

func (s span) length() int64 { return s.end - s.first }

// blockCache reads parts of an object, and keeps those that were used last. It never requests a
// block that it has. It is not safe for concurrent use.
type blockCache struct {
	source *source
	blocks *lru.Cache[int64, []byte]
	last   span // the last request of read
}

func newBlockCache(s *source) *blockCache {
	return &blockCache{source: s, blocks: lru.New[int64, []byte](cacheSize)}
}

// read fills b with the bytes from an offset on. They must be within the object.
func (c *blockCache) read(ctx context.Context, b []byte, offset int64) error {
	for len(b) > 0 {
		needed := blocksOf(offset, int64(len(b)))
		block, ok := c.blocks.Get(needed.first)
		if !ok {
			next := c.nextRequest(needed)
			if err := c.request(ctx, next); err != nil {
				return err
			}
			c.last = next
			continue
		}
		n := copy(b, block[offset%blockSize:])
		b = b[n:]
		offset += int64(n)
	}
	return nil
}

// open implements seekable.Opener.
func (c *blockCache) open(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	b := make([]byte, length)
	return io.NopCloser(bytes.NewReader(b)), c.read(ctx, b, offset)
}

// nextRequest returns the missing blocks at the beginning of needed, and their neighbors. Requests
// grow while each is near the previous one. They grow in both directions, because a debugger also
// visits stacks and threads backward.
func (c *blockCache) nextRequest(needed span) span {
	s := span{needed.first, needed.first + 1}
	for s.end < needed.end && s.length() < maxRequest && c.lacks(s.end) {
		s.end++
	}
	length := int64(minRequest)
	switch size := c.source.object.size; {
	case size <= cacheSize && c.blocks.Size() > size/4: // the rest is probably needed too
		length = maxRequest
	case s.first < c.last.end+minRequest && s.end > c.last.first-minRequest:
		length = min(max(length, 2*c.last.length()), maxRequest)
	}
	for before := (span{}); s != before && s.length() < length; {
		before = s
		if c.lacks(s.end) {
			s.end++
		}
		if s.length() < length && c.lacks(s.first-1) {
			s.first--
		}
	}
	return s
}

// lacks reports whether a block is in the object, but not in the cache.
func (c *blockCache) lacks(number int64) bool {
	_, cached := c.blocks.Get(number)
	return !cached && number >= 0 && number*blockSize < c.source.object.size
}

// prefetch reads the first maxPrefetch blocks of the spans, with several requests at a time.
func (c *blockCache) prefetch(ctx context.Context, spans []span) error {
	var requests []span
	for number := range withoutSmallGaps(spans) {
		last := len(requests) - 1
		switch {
		case !c.lacks(number):
		case last >= 0 && requests[last].end == number && requests[last].length() < maxRequest:
			requests[last].end++
		default:
			requests = append(requests, span{number, number + 1})
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(c.source.workers)
	for _, s := range requests {
		g.Go(func() error { return c.request(ctx, s) })
	}
	return g.Wait()
}

// withoutSmallGaps yields the blocks of the spans in ascending order, and those between them that
// take less time than another request. It ends after maxPrefetch blocks.
func withoutSmallGaps(spans []span) iter.Seq[int64] {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	return func(yield func(int64) bool) {
		next, left := int64(0), maxPrefetch
		for i, s := range spans {
			if i == 0 || s.first-next > minRequest {
				next = s.first
			}
			for ; next < s.end; next++ {
				if left--; left < 0 || !yield(next) {
					return
				}
			}
		}
	}
}

// request reads blocks from the server into the cache. It is safe for concurrent use.
func (c *blockCache) request(ctx context.Context, s span) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	start := s.first * blockSize
	data := make([]byte, min(s.end*blockSize, c.source.object.size)-start)
	if _, err := c.source.read(ctx, data, start); err != nil {
		return err
	}
	number := s.first
	for block := range slices.Chunk(data, blockSize) {
		c.blocks.Add(number, bytes.Clone(block), blockSize) // one block must not keep all data in memory
		number++
	}
	return nil
}
