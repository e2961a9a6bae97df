// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"cmp"
	"errors"
	"hash/maphash"
	"os"
	"sync"
	"sync/atomic"
)

// maxExtents limits the extents, because each becomes a segment, and debuggers search them one by
// one. Further unused memory gets a place in the file.
const maxExtents = 1 << 15

// ErrLimit is the reason for a core that is cut at Options.Limit.
var ErrLimit = errors.New("the core has reached its size limit")

// image is the memory in the core file. It grows in the order in which memory is stored. store is
// safe for concurrent use with different spans.
type image struct {
	file *os.File
	// hashes has a hash for each page of file. It is a file, so that the memory of this program
	// does not grow with that of the process. 0 is the hash of zeros.
	hashes *os.File
	seed   maphash.Seed
	// changes grows whenever store gets new or different memory.
	changes atomic.Int64

	mu      sync.Mutex
	extents extents
	// end is the length of the file, which must not exceed limit.
	end, limit int64
}

var zeroBlock [blockSize]byte

// store writes the pages of a span that differ from those in the file. data is nil for zeros. Zeros
// get a place in the file only with keep.
func (im *image) store(s span, data []byte, keep bool) error {
	for _, e := range im.parts(s) {
		b := zeroBlock[:e.size()]
		if data != nil {
			b = data[e.start-s.start : e.end-s.start]
		}
		unused := 0
		switch {
		case e.at > 0 || keep:
		case data == nil:
			unused = len(b)
		default:
			unused = unusedPrefix(b)
		}
		middle := e.start + uint64(unused)
		if err := cmp.Or(im.storePart(e.cut(span{e.start, middle}), b[:unused], false), im.storePart(e.cut(span{middle, e.end}), b[unused:], true)); err != nil {
			return err
		}
	}
	return nil
}

// unusedPrefix returns the number of zeros at the beginning of b that need no place in the file.
// Most of a stack is such a prefix.
func unusedPrefix(b []byte) (n int) {
	const step = 64 << 10 // the largest size of a page
	if bytes.Equal(b, zeroBlock[:len(b)]) {
		return len(b)
	}
	for n+step < len(b) && bytes.Equal(b[n:n+step], zeroBlock[:step]) {
		n += step
	}
	return n
}

func (im *image) storePart(e extent, b []byte, used bool) (err error) {
	if len(b) > 0 && e.at <= 0 {
		e.at, err = im.place(e, used)
	}
	if len(b) == 0 || e.at <= 0 {
		return err
	}
	return im.update(b, e.at)
}

func (im *image) parts(s span) []extent {
	im.mu.Lock()
	defer im.mu.Unlock()
	return im.extents.of(s)
}

// place assigns an offset to an extent that is not in the file, and returns it. Unless used is
// true, it returns zeros instead, up to maxExtents.
func (im *image) place(e extent, used bool) (int64, error) {
	im.mu.Lock()
	defer im.mu.Unlock()
	switch {
	case !used && e.at == zeros:
		return zeros, nil
	case !used && len(im.extents) < maxExtents:
		e.at = zeros
	case im.end+e.size() > im.limit:
		return 0, ErrLimit
	default:
		e.at = im.end
		im.end += e.size()
	}
	im.extents.set(e)
	im.changes.Add(1)
	return e.at, nil
}
