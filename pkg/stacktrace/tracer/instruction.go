// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer

import (
	"bytes"
	"debug/elf"
	"encoding/binary"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
)

// instructionKind returns the kind of the instruction that has raised a signal, or "" if it is none
// of the known kinds.
func instructionKind(machine elf.Machine, b [8]byte, s corefile.Siginfo) stacktrace.Instruction {
	switch {
	case machine == elf.EM_X86_64:
		return amd64Instruction(b[:], s.Signal == corefile.SIGILL)
	case s.Signal != corefile.SIGILL || s.Code != 1: // ILL_ILLOPC
		return ""
	case binary.LittleEndian.Uint32(b[:])>>16 == 0: // udf
		return stacktrace.Trap
	}
	return stacktrace.Missing
}

// amd64Instruction is like instructionKind; see the opcode map in "Intel 64 and IA-32 Architectures
// Software Developer's Manual", volume 2, appendix A. All extensions begin with one of a few bytes.
func amd64Instruction(b []byte, illegal bool) stacktrace.Instruction {
	const prefixes, rex = "\x26\x2e\x36\x3e\x64\x65\x66\x67\xf2\xf3", 0x40
	for len(b) > 2 && (bytes.IndexByte([]byte(prefixes), b[0]) >= 0 || b[0]&0xf0 == rex) {
		b = b[1:]
	}
	switch {
	case b[0] == 0xf4:
		return stacktrace.Halt
	case !illegal:
		return ""
	case b[0] == 0x0f && (b[1] == 0x0b || b[1] == 0xb9 || b[1] == 0xff): // ud2, ud1, ud0
		return stacktrace.Trap
	case b[0] == 0x0f, b[0] == 0xc4, b[0] == 0xc5, b[0] == 0x62, b[0] == 0x8f, b[0] == 0xd5: // VEX, EVEX, XOP, REX2
		return stacktrace.Missing
	}
	return ""
}

// instructionSet returns the family of extensions to which an instruction belongs, or "" unless its
// first bytes prove that. For arm64, see "A64 instruction set encoding" in the manual of Arm.
func instructionSet(machine elf.Machine, b [8]byte) string {
	const shortVEX, longVEX, evex = 0xc5, 0xc4, 0x62
	switch {
	case machine == elf.EM_AARCH64 && b[3]&0x1e == 0x04:
		return "SVE or SME"
	case machine != elf.EM_X86_64:
	case b[0] == shortVEX:
		return vexSet(b[1], b[2])
	case b[0] == longVEX && b[1]&0x1f == 1:
		return vexSet(b[2], b[3])
	case b[0] == evex:
		return evexSet(b)
	}
	return ""
}

// vexSet is like instructionSet for the first opcode map of VEX. last is the end of that prefix.
// The other maps mix many sets, such as FMA, BMI and AMX.
func vexSet(last, opcode byte) string {
	const masks, maskMoves, firstInteger = 0x40, 0x90, 0x60
	switch wide := last&4 != 0; {
	case opcode&0xf0 == masks, opcode&0xf0 == maskMoves:
		return "AVX-512"
	case wide && opcode >= firstInteger:
		return "AVX or AVX2"
	}
	return "AVX"
}

// evexSet is like instructionSet for the prefix EVEX. APX also uses that prefix: for its further
// registers, and for instructions without a vector length.
func evexSet(b [8]byte) string {
	furtherRegisters := b[1]&8 != 0 || b[2]&4 == 0
	wide := b[3]&0x60 != 0
	if furtherRegisters || !wide {
		return ""
	}
	return "AVX-512"
}
