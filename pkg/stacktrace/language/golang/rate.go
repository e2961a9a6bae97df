// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"debug/elf"
	"encoding/binary"
	"errors"

	"example.io/coredump/pkg/stacktrace"
)

// defaultRate is the initial value of runtime.MemProfileRate: the mean bytes between samples.
const defaultRate = 512 << 10

// sampleRate returns runtime.MemProfileRate. It is 0 if the linker has found no code that reads the
// profile.
func (p *program) sampleRate(memory *stacktrace.Reader) (int64, error) {
	if at := p.findRate(); at != 0 {
		if b := memory.Bytes(at+p.bias, 8); b != nil {
			return int64(binary.LittleEndian.Uint64(b)), nil
		}
	}
	return 0, errors.New("runtime.MemProfileRate was not found")
}

// findRate returns the address of runtime.MemProfileRate in the file, or 0. Other variables can
// have the same initial value, and the linker puts those of main first. The right one is the one
// that runtime.nextSample loads, which can be inlined into profilealloc; see runtime/malloc.go.
func (p *program) findRate() uint64 {
	const maxSearched, maxCode = 1 << 14, 1 << 10 // the runtime is among the first packages
	for i := range uint64(min(p.count, maxSearched)) {
		entry := p.functions + 8*i // see function
		name := p.functionName(p.uint32(p.functions + uint64(p.uint32(entry+4)) + 4))
		if name != "runtime.nextSample" && name != "runtime.profilealloc" {
			continue
		}
		start := p.text + uint64(p.uint32(entry))
		code := p.file.Bytes(start, int(min(p.uint32(entry+8)-p.uint32(entry), maxCode)))
		for _, at := range operands(p.machine, code, start) {
			if at >= p.plainData.start && at < p.plainData.end && p.file.Word(at) == defaultRate {
				return at
			}
		}
	}
	// A program that loads plugins reaches its variables through a table. There, the initial value
	// must be unique.
	var only uint64
	for at, w := range words(&p.file, p.plainData.start, p.plainData.end) {
		if w[0] != defaultRate {
			continue
		}
		if only != 0 {
			return 0
		}
		only = at
	}
	return only
}

// operands returns the addresses of the variables that the code at start may load. It does not
// decode whole instructions, so it also returns other numbers.
func operands(machine elf.Machine, code []byte, start uint64) (all []uint64) {
	for i := 0; i+8 <= len(code); i++ {
		pc := start + uint64(i)
		first := binary.LittleEndian.Uint32(code[i:])
		if machine == elf.EM_X86_64 { // MOV ends with the distance from the next instruction
			all = append(all, pc+4+uint64(int32(first)))
			continue
		}
		// ADRP has the distance in pages. The next instruction has the offset in the page: LDR in
		// words, and ADD in bytes. See chapter C6.2 of the Arm Architecture Reference Manual.
		if pc%4 != 0 || first&0x9f000000 != 0x90000000 {
			continue
		}
		pages := int32(first<<8)>>13<<2 | int32(first>>29&3)
		second := binary.LittleEndian.Uint32(code[i+4:])
		offset := uint64(second >> 10 & 0xfff)
		if second&0xffc00000 == 0xf9400000 {
			offset *= 8
		}
		all = append(all, pc&^0xfff+uint64(pages)<<12+offset)
	}
	return all
}
