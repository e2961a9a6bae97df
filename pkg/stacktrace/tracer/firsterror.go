// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer

import (
	"debug/elf"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language"
	"example.io/coredump/pkg/stacktrace/unwind"
)

// firstError describes the first error of the crashing thread, and marks it in the calls. It
// returns nil for a snapshot, and if the core does not contain the code of the signal.
func (t *tracer) firstError(s nativeStack, calls []language.Call) *stacktrace.FirstError {
	if !t.report.Crash.HasCode {
		return nil
	}
	signal, interrupted := t.firstSignal(s.frames)
	for _, r := range t.runtimes {
		if r.Fault == nil {
			continue
		}
		if fault, i := r.Fault(calls); i > interrupted {
			signal = fault
			interrupted = i
		}
	}
	if interrupted > 0 {
		functions := calls[interrupted-1].Functions
		functions[len(functions)-1].Signal = corefile.SignalName(int(signal.Signal))
	} else {
		signal = t.returnedSignal(s.frames[0])
	}
	first := &stacktrace.FirstError{Siginfo: signal}
	info := t.report.Crash.With(signal)
	if !info.Fault {
		return first
	}
	frames := s.frames[interrupted:]
	switch {
	case signal.Signal == corefile.SIGBUS && info.HasAddress:
		first.MappedFile = t.core.MappedFile(info.Address)
	case signal.Signal == corefile.SIGILL, signal.Signal == corefile.SIGSEGV && !info.HasAddress:
		var code [8]byte
		if t.process.Memory.ReadMemory(code[:], frames[0].PC) == nil {
			first.Instruction = instructionKind(t.process.Machine, code, signal)
		}
		if first.Instruction == stacktrace.Missing {
			first.InstructionSet = instructionSet(t.process.Machine, code)
		}
	}
	first.StackOverflow = signal.Signal == corefile.SIGSEGV && first.Instruction == "" && t.overflows(info, frames, s.omitted)
	return first
}

// overflows reports whether a SIGSEGV in the first frame happened at the end of the stack. omitted
// is the number of frames that are missing because the stack is deep.
func (t *tracer) overflows(info corefile.CrashInfo, frames []unwind.Frame, omitted int) bool {
	const recursion = 1000 // frames
	if len(frames) < 2 {   // the stack pointer itself can be damaged
		return false
	}
	f := frames[0]
	if !info.HasAddress { // as if the kernel has no space for the frame of a signal handler
		return omitted >= recursion || !t.core.Permits(f.SP-1, elf.PF_W)
	}
	// Runtimes test the stack far ahead. But another bug can also reach the page after a small
	// stack.
	ahead := uint64(4 << 10)
	if omitted >= recursion {
		ahead = 256 << 10
	}
	return info.Address != f.PC && info.Address >= f.SP-min(ahead, f.SP) && info.Address < f.CFA
}
