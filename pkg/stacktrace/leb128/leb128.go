// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package leb128 decodes the numbers of variable length in DWARF; see section 7.6 of DWARF 5.
//
// Unlike package encoding/binary, it accepts the padding that linkers add, and has the signed
// numbers of DWARF. Bits beyond the first 64 are ignored.
package leb128

// Unsigned decodes an unsigned number. next returns the next byte, or 0 after the end of the data.
func Unsigned(next func() byte) uint64 {
	v, _ := decode(next)
	return v
}

// Signed is like Unsigned, for a signed number.
func Signed(next func() byte) int64 {
	v, bits := decode(next)
	unused := 64 - min(bits, 64)
	return int64(v<<unused) >> unused
}

func decode(next func() byte) (v uint64, bits uint) {
	for {
		b := next()
		v |= uint64(b&0x7f) << bits
		bits += 7
		if b < 0x80 {
			return v, bits
		}
	}
}
