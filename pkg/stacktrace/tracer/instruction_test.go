// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer

import (
	"debug/elf"
	"encoding/binary"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
)

func TestInstructionSetIsNamedOnlyIfItIsCertain(t *testing.T) {
	for name, test := range map[string]struct {
		machine elf.Machine
		code    [8]byte
		want    string
	}{
		"vpxor xmm":   {elf.EM_X86_64, [8]byte{0xc5, 0xf9, 0xef, 0xc0}, "AVX"},
		"vmovups ymm": {elf.EM_X86_64, [8]byte{0xc4, 0xc1, 0x7c, 0x10, 0x00}, "AVX"},
		"vpxor ymm":   {elf.EM_X86_64, [8]byte{0xc5, 0xfd, 0xef, 0xc0}, "AVX or AVX2"},
		"vpxord zmm":  {elf.EM_X86_64, [8]byte{0x62, 0xf1, 0x7d, 0x48, 0xef, 0xc0}, "AVX-512"},
		"kmovw":       {elf.EM_X86_64, [8]byte{0xc5, 0xf8, 0x92, 0xc8}, "AVX-512"},
		"shlx":        {elf.EM_X86_64, [8]byte{0xc4, 0xe2, 0x79, 0xf7, 0xc0}, ""},
		"popcnt":      {elf.EM_X86_64, [8]byte{0xf3, 0x0f, 0xb8, 0xc0}, ""},
		"add of APX":  {elf.EM_X86_64, [8]byte{0x62, 0xf4, 0x7c, 0x18, 0x01, 0xc0}, ""},
		"ptrue":       {elf.EM_AARCH64, [8]byte{0xe0, 0xe3, 0x18, 0x25}, "SVE or SME"},
		"ldadd":       {elf.EM_AARCH64, [8]byte{0xc5, 0x00, 0x20, 0xb8}, ""},
	} {
		if got := instructionSet(test.machine, test.code); got != test.want {
			t.Errorf("the set of %s is %q, want %q", name, got, test.want)
		}
	}
}

func FuzzInstructionWithASetIsMissing(f *testing.F) {
	f.Add(uint64(0xc0eff9c5))
	f.Fuzz(func(t *testing.T, word uint64) {
		code := [8]byte(binary.LittleEndian.AppendUint64(nil, word))
		for _, machine := range []elf.Machine{elf.EM_X86_64, elf.EM_AARCH64} {
			kind := instructionKind(machine, code, corefile.Siginfo{Signal: corefile.SIGILL, Code: 1})
			if set := instructionSet(machine, code); set != "" && kind != stacktrace.Missing {
				t.Errorf("% x of %s has the kind %q, want a missing instruction", code, set, kind)
			}
		}
	})
}
