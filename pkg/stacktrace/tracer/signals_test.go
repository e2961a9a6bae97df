// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer

import (
	"debug/elf"
	"encoding/binary"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/unwind"
)

// sameBytes is memory that has the same content at each address.
type sameBytes []byte

func (m sameBytes) ReadMemory(b []byte, _ uint64) error {
	copy(b, m)
	return nil
}

func tracerOf(machine elf.Machine, memory []byte) *tracer {
	return &tracer{
		core: &corefile.Core{}, process: &stacktrace.Process{Machine: machine, Memory: sameBytes(memory)},
		report: &stacktrace.Report{Crash: corefile.CrashInfo{Signal: corefile.SIGSEGV}},
	}
}

func TestSignalFramesOfARM64(t *testing.T) {
	fault := corefile.Siginfo{Signal: corefile.SIGSEGV, Code: 1, Address: 8}
	for name, c := range map[string]struct {
		words map[int]uint64 // by their offset in struct rt_sigframe
		known bool
	}{
		"siginfo":       {map[int]uint64{0: corefile.SIGSEGV, 8: 1, 16: 8}, true},
		"fault_address": {map[int]uint64{304: 8, 1120: 16<<32 | 0x45535201, 1128: 0x92000006}, true},
		"no fault":      {map[int]uint64{0: corefile.SIGSEGV, 64: 1}, false},
	} {
		frame := make([]byte, 2048)
		for offset, word := range c.words {
			binary.LittleEndian.PutUint64(frame[offset:], word)
		}
		if got, ok := tracerOf(elf.EM_AARCH64, frame).handledSignal(unwind.Frame{}); ok != c.known || ok && got != fault {
			t.Errorf("%s: got %+v, %t, want %+v, %t", name, got, ok, fault, c.known)
		}
	}
}

func FuzzSignalFramesAndInstructions(f *testing.F) {
	f.Add([]byte("\x66\x66\x66\x66\x66\x66\x66\x0f"))
	f.Add([]byte("\x0b\x00\x00\x00\x00\x00\x00\x00\x01"))
	f.Fuzz(func(t *testing.T, memory []byte) {
		for _, machine := range []elf.Machine{elf.EM_X86_64, elf.EM_AARCH64} {
			tr := tracerOf(machine, memory)
			if s, ok := tr.handledSignal(unwind.Frame{}); ok && !s.Valid() {
				t.Errorf("%v: found %+v, which no kernel raises", machine, s)
			}
			var code [8]byte
			copy(code[:], memory)
			if got := instructionKind(machine, code, corefile.Siginfo{Signal: corefile.SIGSEGV}); got != "" && got != stacktrace.Halt {
				t.Errorf("%v: %q cannot raise SIGSEGV", machine, got)
			}
		}
	})
}
