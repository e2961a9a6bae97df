// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"encoding/binary"
	"math"

	"example.io/coredump/pkg/stacktrace"
)

// maxDepth limits the calls of a bucket; see maxProfStackDepth and maxSkip in runtime/mprof.go.
const maxDepth = 1024 + 6

// bucket contains the samples of the allocations with one stack and size; see runtime/mprof.go.
type bucket struct {
	next  uint64 // address
	size  uint64 // of each object
	stack []uint64
	// valid is true if the hash matches. Other memory can look like a bucket.
	valid bool
	// published counts the objects until the collection before the last one, without their garbage.
	// recent counts those since then, so it includes garbage.
	published, recent counts
}

// counts are numbers of sampled objects, or bytes.
type counts struct{ allocated, freed float64 }

func (c *counts) add(other counts, factor float64) {
	c.allocated += factor * other.allocated
	c.freed += factor * other.freed
}

// firstBucket returns the value of runtime.mbuckets, the only variable that points to a bucket of
// the heap profile. It returns 0 if there is none.
func (p *program) firstBucket(memory *stacktrace.Reader) uint64 {
	for _, w := range words(memory, p.bss.start+p.bias, p.bss.end+p.bias) {
		if at := w[3]; at != 0 && at%8 == 0 && p.bucket(memory, at).valid {
			return at
		}
	}
	return 0
}

// bucket reads a runtime.bucket, the stack after it, and the runtime.memRecord after that.
func (p *program) bucket(memory *stacktrace.Reader, at uint64) (b bucket) {
	const next, kind, hash, size, depth, header = 1, 2, 3, 4, 5, 6 // words
	const memProfile, cycles = 1, 4
	read := func(at, n uint64) []uint64 {
		data := memory.Bytes(at, int(8*n))
		w := make([]uint64, len(data)/8)
		_, _ = binary.Decode(data, binary.LittleEndian, w) // the sizes match
		return w
	}
	h := read(at, header)
	if len(h) == 0 || h[kind] != memProfile || h[depth] > maxDepth {
		return b
	}
	w := read(at+8*header, h[depth]+cycles*p.layout.cycle)
	if len(w) == 0 {
		return b
	}
	b = bucket{next: h[next], size: h[size], stack: w[:h[depth]]}
	b.valid = h[hash] == b.hash()
	for i := range uint64(cycles) {
		c := w[h[depth]+i*p.layout.cycle:]
		if i == 0 {
			b.published = counts{float64(c[0]), float64(c[1])}
		} else {
			b.recent.add(counts{float64(c[0]), float64(c[1])}, 1)
		}
	}
	return b
}

// hash is that of runtime.stkbucket.
func (b *bucket) hash() (h uint64) {
	add := func(w uint64) {
		h += w
		h += h << 10
		h ^= h >> 6
	}
	for _, pc := range b.stack {
		add(pc)
	}
	add(b.size)
	h += h << 3
	return h ^ h>>11
}

// weight returns the bytes for which a sample stands; see scaleHeapSample in runtime/pprof.
func (b *bucket) weight(rate int64) float64 {
	size := float64(max(b.size, 1))
	if rate == 1 {
		return size
	}
	return size / -math.Expm1(-size/float64(rate))
}
