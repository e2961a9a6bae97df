// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"slices"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace/unwind"
)

// firstSignal returns the signal of the first error in a thread, and the index of the frame that it
// interrupted. That is 0 if no handler runs for such a signal.
//
// Programs also handle signals such as SIGQUIT as requests. These are not the error if a fault
// follows.
func (t *tracer) firstSignal(frames []unwind.Frame) (first corefile.Siginfo, interrupted int) {
	last := &t.report.Crash
	for i, f := range slices.Backward(frames) {
		if !f.Context || i+1 == len(frames) {
			continue
		}
		s, ok := t.handledSignal(f)
		if ok && s.Fatal() && (!last.Fault || s.Signal == corefile.SIGABRT || last.With(s).Fault) {
			return s, i + 1
		}
	}
	return first, 0
}

// returnedSignal returns the signal for which a handler ran and has returned to the innermost frame
// of the crashing thread, or else the signal that ended the process. A handler blocks its own
// signal by default. If it raises that again, the process ends only after the handler.
func (t *tracer) returnedSignal(f unwind.Frame) corefile.Siginfo {
	last := &t.report.Crash
	if last.Fault || last.Foreign || last.Signal == corefile.SIGABRT {
		return last.Siginfo()
	}
	if sp, found := t.findContext(f); found {
		if s, ok := t.handledSignal(unwind.Frame{SP: sp}); ok && s.Signal == last.Signal {
			return s
		}
		return last.Siginfo()
	}
	// The handler had its own stack, which cannot be found.
	fault := corefile.Siginfo{Signal: last.Signal, Code: corefile.SIKernel}
	if t.process.Threads[0].Flags&resumeFlag != 0 && last.With(fault).Fault {
		return fault
	}
	return last.Siginfo()
}

// findContext searches the unused part of the stack for the registers that the kernel has saved
// when it interrupted a frame. It returns the stack pointer after the handler.
func (t *tracer) findContext(f unwind.Frame) (sp uint64, found bool) {
	const page, maxPages = 4 << 10, 8     // the vector registers come first
	offset := uint64(amd64Context + 15*8) // of the stack pointer, which the program counter follows
	if t.process.Machine == elf.EM_AARCH64 {
		offset = arm64Context + 32*8
	}
	saved := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, f.SP), f.PC)
	var unused []byte
	start := f.SP
	for range maxPages {
		b := make([]byte, (start-1)%page+1)
		start -= uint64(len(b))
		if t.process.Memory.ReadMemory(b, start) != nil {
			break
		}
		unused = append(b, unused...)
		if i := bytes.LastIndex(unused, saved); i >= 0 {
			return start + uint64(i) - offset, true
		}
	}
	return 0, false
}
