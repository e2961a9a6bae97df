// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"encoding/binary"
	"slices"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language"
)

// fault implements language.Runtime.Fault. The signal handler of Go saves the signal in the
// goroutine, and returns to runtime.sigpanic as if the instruction had called it.
func (p programs) fault(stack []language.Call) (s corefile.Siginfo, interrupted int) {
	for i := len(stack) - 1; i > 0; i-- {
		if !stack[i-1].Signal || stack[i-1].Context {
			continue
		}
		if program := p.all[p.process.Module(stack[i-1].PC)]; program != nil {
			if s, ok := program.savedFault(p.process, stack[i].SP, stack[i].PC); ok {
				return s, i
			}
		}
	}
	return s, 0
}

// savedFault returns the fault of the goroutine that has sp on its stack. The offsets of its
// fields differ in each version, but not their order: sig, writebuf, sigcode0, sigcode1, sigpc. It
// finds them by pc, the address of the instruction.
func (p *program) savedFault(process *stacktrace.Process, sp, pc uint64) (s corefile.Siginfo, ok bool) {
	const searched = 256 // bytes after waitreason
	r := &reader{layout: p.layout, Memory: process.Memory, Budget: maxRead}
	list, count := r.findGoroutines(p.bss.start+p.bias, p.bss.end+p.bias)
	for i := range min(count, maxListed) {
		g := r.Word(list + 8*i)
		if sp < r.Word(g) || sp >= r.Word(g+8) { // a runtime.g begins with the limits of its stack
			continue
		}
		b := r.Bytes(g+r.reason&^7, searched)
		for at := 56; at < len(b); at += 8 {
			if binary.LittleEndian.Uint64(b[at:]) != pc {
				continue
			}
			s.Code = int32(binary.LittleEndian.Uint64(b[at-16:]))
			s.Address = binary.LittleEndian.Uint64(b[at-8:])
			for _, before := range []int{44, 48, 52} { // other small fields can follow sig
				s.Signal = int32(binary.LittleEndian.Uint32(b[at-before:]))
				if slices.Contains([]int32{corefile.SIGSEGV, corefile.SIGBUS, corefile.SIGFPE}, s.Signal) {
					return s, s.Code > 0 && s.Valid()
				}
			}
		}
	}
	return s, false
}
