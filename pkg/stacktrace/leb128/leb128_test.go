// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package leb128

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"
	"testing"
)

func bytesOf(data string) func() byte {
	r := strings.NewReader(data)
	return func() byte {
		b, _ := r.ReadByte()
		return b
	}
}

// The numbers of two bytes are examples of DWARF 5, tables 7.7 and 7.8.
func TestSignedNumbers(t *testing.T) {
	for data, want := range map[string]int64{
		"\x02":                             2,
		"\x7e":                             -2,
		"\xff\x00":                         127,
		"\x81\x7f":                         -127,
		"\x80\x7f":                         -128,
		"\xff\x7e":                         -129,
		"\xfe\xff\xff\x7f":                 -2, // with padding
		strings.Repeat("\x80", 9) + "\x7f": math.MinInt64,
	} {
		if got := Signed(bytesOf(data)); got != want {
			t.Errorf("%x is %d, want %d", data, got, want)
		}
	}
}

func FuzzUnsignedEqualsStandardLibrary(f *testing.F) {
	f.Add([]byte{0xb9, 0x64})
	f.Add([]byte{0x82, 0x80, 0x00})
	f.Add(binary.AppendUvarint(nil, math.MaxUint64))
	f.Add(bytes.Repeat([]byte{0xff}, 20))
	f.Fuzz(func(t *testing.T, data []byte) {
		got := Unsigned(bytesOf(string(data)))
		if want, n := binary.Uvarint(data); n > 0 && got != want {
			t.Errorf("%x is %d, want %d", data, got, want)
		}
	})
}
