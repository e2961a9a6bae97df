// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

import (
	"cmp"
	"encoding/binary"
	"io"
)

// header begins the file. It ends with the size of an ID, and a time of 8 bytes follows.
const header = "JAVA PROFILE 1.0.2\x00\x00\x00\x00\x08"

// Tags of records. Each has a head of recordHead bytes: the tag, a time and the length.
const (
	tagString    = 0x01
	tagLoadClass = 0x02
	tagFrame     = 0x04
	tagTrace     = 0x05
	tagSegment   = 0x1c
	tagEnd       = 0x2c

	recordHead = 9
)

// Tags of the items in a segment.
const (
	tagLocal          = 0x03
	tagThread         = 0x08
	tagClass          = 0x20
	tagInstance       = 0x21
	tagObjectArray    = 0x22
	tagPrimitiveArray = 0x23
)

// objectHead and primitiveHead are the bytes before the values of an instance or an object array,
// and of a primitive array.
const objectHead, primitiveHead = 25, 18

// idSize is the size of a reference in the file, and typeObject its type.
const idSize, typeObject = 8, 2

// rootSizes contains the sizes of the items that are roots, by their tag.
var rootSizes = [256]int64{0x01: 17, 0x02: 17, tagLocal: 17, 0x04: 13, 0x05: 9, 0x06: 13, 0x07: 9, tagThread: 17, 0xff: 9}

// basicTypes describes the types of values. Invalid types have the size 0.
var basicTypes = [256]struct {
	size   int64
	letter byte // in the name of an array class
	name   string
}{
	typeObject: {size: idSize},
	4:          {1, 'Z', "boolean"},
	5:          {2, 'C', "char"},
	6:          {4, 'F', "float"},
	7:          {8, 'D', "double"},
	8:          {1, 'B', "byte"},
	9:          {2, 'S', "short"},
	10:         {4, 'I', "int"},
	11:         {8, 'J', "long"},
}

func u4(b []byte) int64  { return int64(binary.BigEndian.Uint32(b)) }
func id(b []byte) uint64 { return binary.BigEndian.Uint64(b) }

// itemSize returns the size of the item at the beginning of b, which can exceed b. It returns 0 if
// the item is invalid, if b lacks its head, and for a class.
func itemSize(b []byte) int64 {
	switch tag := b[0]; {
	case tag == tagInstance && len(b) >= objectHead:
		return objectHead + u4(b[21:])
	case tag == tagPrimitiveArray && len(b) >= primitiveHead && basicTypes[b[17]].name != "":
		return primitiveHead + u4(b[13:])*basicTypes[b[17]].size
	case tag == tagObjectArray && len(b) >= objectHead:
		return objectHead + u4(b[13:])*idSize
	default:
		return rootSizes[tag]
	}
}

// bufferSize is the maximum size of one read in bytes.
const bufferSize = 1 << 20

// reader reads a file from front to back. After an error, it returns only zeros.
type reader struct {
	file         io.ReaderAt
	offset, size int64
	buffer       []byte
	ahead        []byte // the part of buffer that begins at offset
	err          error
}

// peek returns the next n bytes, or fewer at the end of the file. n is at most bufferSize.
func (r *reader) peek(n int64) []byte {
	if n = min(n, r.size-r.offset); int64(len(r.ahead)) < n {
		r.ahead = r.buffer[:min(bufferSize, r.size-r.offset)]
		r.fail(readAt(r.file, r.ahead, r.offset))
	}
	return r.ahead[:n]
}

// take reads n bytes, at most bufferSize. They are valid until the next call.
func (r *reader) take(n int64) []byte {
	b := r.peek(n)
	if r.skip(n); r.err != nil {
		b = r.buffer[:n]
		clear(b)
	}
	return b
}

func (r *reader) skip(n int64) {
	if n < 0 || n > r.size-r.offset {
		r.fail(errCut)
		return
	}
	r.ahead = r.ahead[min(n, int64(len(r.ahead))):]
	r.offset += n
}

// count reads a number of two bytes.
func (r *reader) count() int { return int(binary.BigEndian.Uint16(r.take(2))) }

// fail records an error unless it is nil. The first one remains.
func (r *reader) fail(err error) { r.err = cmp.Or(r.err, err) }

// records calls visit for each record after the header, until it returns false. visit may read up
// to the offset end.
func (r *reader) records(visit func(tag byte, end int64) bool) error {
	r.offset = 0
	r.ahead = nil
	if string(r.take(int64(len(header)))) != header {
		r.fail(errFormat)
	}
	r.skip(8)
	for r.err == nil {
		head := r.take(recordHead)
		end := r.offset + u4(head[5:])
		if end > r.size {
			r.fail(errCut)
		}
		if r.err != nil || !visit(head[0], end) {
			break
		}
		if r.offset > end {
			r.fail(errFormat)
		}
		r.skip(end - r.offset)
	}
	return r.err
}

// readAt fills b.
func readAt(file io.ReaderAt, b []byte, offset int64) error {
	if n, err := file.ReadAt(b, offset); n < len(b) {
		return cmp.Or(err, errCut)
	}
	return nil
}
