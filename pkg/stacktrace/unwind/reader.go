// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package unwind

import (
	"errors"

	"example.io/coredump/pkg/stacktrace/leb128"
)

// reader decodes little-endian values of one entry, which is in memory. After an error, err is set
// and all values are zero. Package debuginfo has another reader, for sections of gigabytes.
type reader struct {
	data []byte
	// address is the address of data in the file. It is used for relative pointers.
	address uint64
	err     error
}

var errShort = errors.New("unwind information ends too early")

// bytes returns the next n bytes.
func (r *reader) bytes(n uint64) []byte {
	if r.err == nil && n > uint64(len(r.data)) {
		r.err = errShort
	}
	if r.err != nil {
		return nil
	}
	b := r.data[:n]
	r.data = r.data[n:]
	r.address += n
	return b
}

// uint reads an unsigned number of size bytes.
func (r *reader) uint(size uint64) (v uint64) {
	for i, b := range r.bytes(size) {
		v |= uint64(b) << (8 * i)
	}
	return v
}

// int reads a signed number of size bytes.
func (r *reader) int(size uint64) int64 {
	unused := 64 - 8*size
	return int64(r.uint(size)<<unused) >> unused
}

func (r *reader) byte() byte { return byte(r.uint(1)) }

func (r *reader) uleb128() uint64 { return leb128.Unsigned(r.byte) }
func (r *reader) sleb128() int64  { return leb128.Signed(r.byte) }

// text reads a string that ends with a zero byte.
func (r *reader) text() string {
	for i, b := range r.data {
		if b == 0 {
			return string(r.bytes(uint64(i) + 1)[:i])
		}
	}
	r.err = errShort
	return ""
}

// Encodings of pointers; see "DWARF Extensions" in the Linux Standard Base.
const (
	encodedFormat   = 0x0f
	encodedRelation = 0x70
	encodedIndirect = 0x80
	encodedOmit     = 0xff

	relativeToField  = 0x10 // DW_EH_PE_pcrel
	relativeToHeader = 0x30 // DW_EH_PE_datarel
)

var errEncoding = errors.New("unknown pointer encoding")

// pointer reads an encoded pointer. header is the address of .eh_frame_hdr.
func (r *reader) pointer(encoding byte, header uint64) uint64 {
	field := r.address
	v := r.offset(encoding)
	switch encoding & (encodedRelation | encodedIndirect) {
	case 0:
	case relativeToField:
		v += field
	case relativeToHeader:
		v += header
	default:
		r.fail(errEncoding)
	}
	return v
}

// offset reads the value of an encoded pointer, without the address to which it is relative.
func (r *reader) offset(encoding byte) uint64 {
	switch encoding & encodedFormat {
	case 0x0, 0x4, 0xc:
		return r.uint(8)
	case 0x1:
		return r.uleb128()
	case 0x2:
		return r.uint(2)
	case 0x3:
		return r.uint(4)
	case 0x9:
		return uint64(r.sleb128())
	case 0xa:
		return uint64(r.int(2))
	case 0xb:
		return uint64(r.int(4))
	}
	r.fail(errEncoding)
	return 0
}

func (r *reader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}
