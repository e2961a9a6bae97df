// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"debug/elf"
	"slices"
	"testing"
)

// The code is from runtime.profilealloc, and the addresses from the symbols of the same programs.
func TestOperandsOfBothProcessors(t *testing.T) {
	for machine, test := range map[elf.Machine]struct {
		code        string
		start, want uint64
	}{
		elf.EM_AARCH64: {"\xbb\x0d\x00\xd0\x64\x3b\x43\xf9", 0x2aba4, 0x1e0670},
		elf.EM_X86_64:  {"\xd9\xdf\x1b\x00\x48\x89\x72\x08", 0x41e693, 0x5dc670},
	} {
		if got := operands(machine, []byte(test.code), test.start); !slices.Contains(got, test.want) {
			t.Errorf("operands for %v = %#x, want runtime.MemProfileRate at %#x", machine, got, test.want)
		}
	}
}
