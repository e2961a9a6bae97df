// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer

import (
	"debug/elf"
	"encoding/binary"
	"slices"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace/unwind"
)

const (
	// amd64Context and arm64Context are the offsets of struct sigcontext from the stack pointer
	// after a signal handler.
	amd64Context, arm64Context = 40, 128 + 176
	// resumeFlag is set in RFLAGS if the instruction has had a fault; see "Intel 64 and IA-32
	// Architectures Software Developer's Manual", volume 3, "Instruction-Breakpoint Exception
	// Condition".
	resumeFlag = 1 << 16
)

// handledSignal returns the signal of the handler that returns to a frame. ok is false if it is
// unknown, and can be false if it is not fatal. The kernel saves a struct rt_sigframe on the stack,
// but fills its siginfo_t only for handlers with SA_SIGINFO; see
// arch/x86/kernel/signal_64.c and arch/arm64/kernel/signal.c.
func (t *tracer) handledSignal(f unwind.Frame) (s corefile.Siginfo, ok bool) {
	const siginfoSize, ucontextSize = 128, 304 // the latter on amd64
	var b [1152]byte                           // up to the struct esr_context of arm64
	if t.process.Machine == elf.EM_AARCH64 {
		if t.process.Memory.ReadMemory(b[:], f.SP) != nil {
			return s, false
		}
		if s, ok = parseSiginfo(b[:siginfoSize]); ok {
			return s, true
		}
		return t.arm64Fault(b[arm64Context:])
	}
	if t.process.Memory.ReadMemory(b[:ucontextSize+siginfoSize], f.SP) != nil {
		return s, false
	}
	// The siginfo_t can also remain from an earlier signal, so a fault must match the context.
	s, ok = parseSiginfo(b[ucontextSize:][:siginfoSize])
	fault, faulted := t.amd64Fault(b[amd64Context:])
	switch {
	case !ok || !s.Fatal():
	case s.Code > 0 && (s.Signal == corefile.SIGSEGV || s.Signal == corefile.SIGBUS) && (!faulted || s.Address != fault.Address):
	default:
		return s, true
	}
	return fault, faulted
}

// parseSiginfo parses a siginfo_t. ok is false if the bytes are other data. The kernel clears the
// bytes after the first 48; see copy_siginfo_to_user in kernel/signal.c.
func parseSiginfo(b []byte) (s corefile.Siginfo, ok bool) {
	order := binary.LittleEndian
	s = corefile.Siginfo{Signal: int32(order.Uint32(b)), Code: int32(order.Uint32(b[8:])), Address: order.Uint64(b[16:])}
	unused := slices.Concat(b[4:8], b[12:16], b[48:])
	return s, slices.Max(unused) == 0 && s.Valid()
}

// amd64Fault returns the fault that a struct sigcontext describes, if any. Its fields for faults
// keep their values during later signals. Without resumeFlag, they belong to an earlier one.
func (t *tracer) amd64Fault(context []byte) (s corefile.Siginfo, ok bool) {
	const flags, trapNumber, cr2 = 17, 20, 22
	word := func(i int) uint64 { return binary.LittleEndian.Uint64(context[8*i:]) }
	if word(flags)&resumeFlag == 0 {
		return s, false
	}
	switch word(trapNumber) { // see arch/x86/kernel/traps.c
	case 0: // also before the first fault
		return corefile.Siginfo{Signal: corefile.SIGFPE, Code: 1}, t.report.Crash.Signal == corefile.SIGFPE
	case 6:
		return corefile.Siginfo{Signal: corefile.SIGILL, Code: 2}, true
	case 12:
		return corefile.Siginfo{Signal: corefile.SIGBUS, Code: corefile.SIKernel}, true
	case 13:
		return corefile.Siginfo{Signal: corefile.SIGSEGV, Code: corefile.SIKernel}, true
	case 14:
		const errorCode, write, fetch = 19, 1 << 1, 1 << 4
		access := map[uint64]elf.ProgFlag{0: elf.PF_R, write: elf.PF_W, fetch: elf.PF_X}[word(errorCode)&(write|fetch)]
		s = t.core.PageFault(word(cr2), access)
		// resumeFlag is also set if a signal arrives during a harmless page fault. A failed read of
		// readable memory is then an earlier fault that a handler has repaired. A write proves
		// nothing: guard regions below stacks look writable; see MADV_GUARD_INSTALL in madvise(2).
		repaired := s.Signal == corefile.SIGSEGV && access == elf.PF_R && t.core.Permits(s.Address, access)
		return s, !repaired
	}
	return s, false
}

// arm64Fault is like amd64Fault. A struct esr_context follows the vector registers if the thread
// has had a fault. That may have been an earlier one, unless the process ended with its signal.
func (t *tracer) arm64Fault(context []byte) (s corefile.Siginfo, ok bool) {
	const esrContext, esrMagic = 288 + 528, 0x45535201
	const dataAbort, write = 0x24, 1 << 6 // see arch/arm64/include/asm/esr.h
	order := binary.LittleEndian
	access := elf.PF_R
	if esr := order.Uint64(context[esrContext+8:]); esr>>26&0x3f != dataAbort {
		access = elf.PF_X
	} else if esr&write != 0 {
		access = elf.PF_W
	}
	s = t.core.PageFault(order.Uint64(context), access)
	return s, order.Uint32(context[esrContext:]) == esrMagic && s.Signal == t.report.Crash.Signal
}
