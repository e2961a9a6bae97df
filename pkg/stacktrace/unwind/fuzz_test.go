// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package unwind

import (
	"bytes"
	"debug/elf"
	"encoding/hex"
	"testing"

	"example.io/coredump/pkg/stacktrace"
)

// The unwind information of a function at the address 0x100.
const (
	testCIE = "1400000000000000017a5200017810011b0c070890010000"
	testFDE = "240000001c000000e00000002300000000410e108602430e1883034a0e20500e18430e10410e0800"
	// testExpression is the CFA *(rsp + 8), and testEnd the end of the section.
	testExpression = "140000001c000000e000000023000000000f037708060000"
	testEnd        = "00000000"
)

// FuzzFrames uses the same data as file, unwind information, instructions and stack.
func FuzzFrames(f *testing.F) {
	for _, entries := range []string{testFDE, testExpression} {
		data, err := hex.DecodeString(testCIE + entries + testEnd)
		if err != nil {
			f.Fatal(err)
		}
		data = append(data, make([]byte, 0x100-len(data))...)
		data = append(data, "\x53\x48\x83\xec\x10\xe8\xf6\xff\xff\xff\x48\x83\xc4\x10\x5b\xc3"...) // a recursive function
		data = append(data, bytes.Repeat([]byte("\x0a\x01\x00\x00\x00\x00\x00\x00"), 32)...)
		for _, arm64 := range []bool{false, true} {
			f.Add(data, uint64(0x105), uint64(0x110), uint64(0x120), arm64, false)
			f.Add(data, uint64(0x10a), uint64(0x110), uint64(0x110), arm64, true)
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, pc, sp, fp uint64, arm64, debug bool) {
		const limit = 10_000
		u := New(fuzzProcess(data, arm64, debug))
		u.steps = limit
		r := stacktrace.Registers{}
		r[u.machine.pc] = pc
		r[u.machine.sp] = sp
		r[u.machine.fp] = fp
		frames := 0
		for range u.Frames(r) {
			frames++
		}
		if frames > limit {
			t.Errorf("%d frames", frames)
		}
	})
}

func fuzzProcess(data []byte, arm64, debug bool) *stacktrace.Process {
	size := uint64(len(data))
	name := ".eh_frame"
	if debug {
		name = ".debug_frame"
	}
	section := &elf.Section{Name: name, Type: elf.SHT_PROGBITS, Size: size, ReaderAt: bytes.NewReader(data)}
	load := &elf.Prog{Type: elf.PT_LOAD, Filesz: size, ReaderAt: bytes.NewReader(data)}
	table := &elf.Prog{Type: elf.PT_GNU_EH_FRAME}
	m := &stacktrace.Module{
		Mappings: []stacktrace.Mapping{{End: size}}, Content: bytes.NewReader(data),
		File: &elf.File{Sections: []*elf.Section{section}, Progs: []*elf.Prog{load, table}},
	}
	p := &stacktrace.Process{
		Machine: elf.EM_X86_64, Memory: contents{bytes.NewReader(data)}, Modules: []*stacktrace.Module{m},
		Executable: func(address uint64) bool { return address < size },
	}
	if arm64 {
		p.Machine = elf.EM_AARCH64
	}
	return p
}

// A recursion of 64 MiB has 4 million frames.
func BenchmarkRecursion(b *testing.B) {
	const size = 64 << 20
	data, err := hex.DecodeString(testCIE + testFDE + testEnd)
	if err != nil {
		b.Fatal(err)
	}
	data = append(data, make([]byte, size-len(data))...)
	for sp := 0x208; sp < size; sp += 16 {
		copy(data[sp:], "\x02\x01")
	}
	p := fuzzProcess(data, false, false)
	for b.Loop() {
		frames := 0
		for range New(p).Frames(stacktrace.Registers{amd64PC: 0x101, amd64SP: 0x200}) {
			frames++
		}
		b.ReportMetric(float64(frames), "frames")
	}
}
