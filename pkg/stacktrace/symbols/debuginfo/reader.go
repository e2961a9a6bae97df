// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debuginfo

import (
	"bytes"
	"encoding/binary"
	"io"

	"example.io/coredump/pkg/stacktrace/leb128"
)

const (
	// minRead and maxRead are the bytes that a reader reads at once. It starts with little after
	// each jump, because the next jump often follows soon.
	minRead, maxRead = 512, 16 << 10
	// maxString is the length of the longest string that is read.
	maxString = 4 << 10
)

// zeros is what a reader returns after it has failed.
var zeros [16]byte

// reader reads the values of a section. After the end of the section, or if the work is done, it
// fails: all values are zero until the next jump.
type reader struct {
	section io.ReaderAt
	start   int64  // offset of buffer in section
	buffer  []byte // with a capacity of maxRead
	pos     int    // in buffer
	next    int    // bytes to read next
	failed  bool
	// work is the number of values that all readers may still read. It limits the time.
	work *int
}

// offset returns the position in the section.
func (r *reader) offset() int64 { return r.start + int64(r.pos) }

// seek jumps to an offset of the section.
func (r *reader) seek(offset int64) {
	r.failed = offset < 0 || *r.work < 0
	if offset >= r.start && offset <= r.start+int64(len(r.buffer)) {
		r.pos = int(offset - r.start)
		return
	}
	r.start = offset
	r.buffer = r.buffer[:0]
	r.pos = 0
	r.next = minRead
}

// skip skips n bytes.
func (r *reader) skip(n uint64) {
	if n <= uint64(len(r.buffer)-r.pos) {
		r.pos += int(n)
	} else if to := r.offset() + int64(n); to >= r.offset() && !r.failed {
		r.seek(to)
	} else {
		r.failed = true
	}
}

// take returns the next n bytes, at most 16.
func (r *reader) take(n int) []byte {
	*r.work--
	if len(r.buffer)-r.pos < n && !r.failed {
		r.fill()
	}
	if r.failed || len(r.buffer)-r.pos < n || *r.work < 0 {
		r.failed = true
		return zeros[:n]
	}
	b := r.buffer[r.pos : r.pos+n]
	r.pos += n
	return b
}

func (r *reader) fill() {
	*r.work -= readCost
	r.start = r.offset()
	r.pos = 0
	n, _ := r.section.ReadAt(r.buffer[:r.next], r.start)
	r.buffer = r.buffer[:n]
	r.next = min(2*r.next, maxRead)
}

// uint reads an unsigned number of n bytes.
func (r *reader) uint(n int) uint64 {
	b := r.take(n)
	switch n {
	case 1:
		return uint64(b[0])
	case 2:
		return uint64(binary.LittleEndian.Uint16(b))
	case 4:
		return uint64(binary.LittleEndian.Uint32(b))
	case 8:
		return binary.LittleEndian.Uint64(b)
	}
	var v uint64
	for i := range b {
		v |= uint64(b[i]) << (8 * i)
	}
	return v
}

func (r *reader) byte() byte { return r.take(1)[0] }

func (r *reader) uleb() uint64 { return leb128.Unsigned(r.byte) }
func (r *reader) sleb() int64  { return leb128.Signed(r.byte) }

// skipString skips a string with its terminating zero.
func (r *reader) skipString() {
	for r.uint(1) != 0 {
		n := bytes.IndexByte(r.buffer[r.pos:], 0)
		if n < 0 {
			n = len(r.buffer) - r.pos
		}
		r.pos += n
	}
}

// string returns the string at an offset, or "" if it is too long.
func (r *reader) string(offset int64) string {
	r.seek(offset)
	var s []byte
	for len(s) < maxString {
		*r.work -= stringCost
		b := r.byte()
		if b == 0 {
			return string(s)
		}
		s = append(s, b)
	}
	return ""
}
