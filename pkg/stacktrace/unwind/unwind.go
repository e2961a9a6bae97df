// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package unwind

import (
	"debug/elf"
	"iter"

	"example.io/coredump/pkg/stacktrace"
)

const (
	// maxSteps limits the work of an Unwinder to about 10 seconds. A step is a frame, an
	// instruction that is analyzed, or a similar amount of work. A recursion reaches the limit with
	// a stack of at least 512 MiB.
	maxSteps = 32 << 20
	// rowSteps and expressionSteps are the steps for the largest entry and the longest expression.
	rowSteps, expressionSteps = 512, 16
	// maxSwitches limits the frames whose caller has a lower stack pointer. They belong to signal
	// handlers and to other code that uses its own stack.
	maxSwitches = 64
	// maxRows limits the rows in memory. A row has 1.6 KiB.
	maxRows = 1024
)

// Frame is a function call on the stack of a thread.
type Frame struct {
	// PC, SP and FP are the program counter, the stack pointer and the frame pointer in this frame.
	PC, SP, FP uint64
	// CFA is the canonical frame address: the stack pointer of the caller before the call. It is 0
	// if it is unknown.
	CFA uint64
	// Call is true if PC is a return address. It is false for the innermost frame and for code that
	// was interrupted by a signal.
	Call bool
	// Signal is true for the code that runs after a signal handler. The next frame was interrupted.
	Signal bool
	// Context is true if the kernel has saved the context of that signal at SP.
	Context bool
	// Called is the function that the instruction before PC called. It is 0 if that is unknown, for
	// example because the call used a pointer.
	Called uint64
	// Guessed is true if there is no unwind information for PC. Frames may be missing after this
	// one.
	Guessed bool
	// NoReturn is true if the function is short, and cannot return. Tiny is true if it also does
	// nothing but call another one.
	NoReturn, Tiny bool
	// Outermost is true if the unwind information says that the function has no caller.
	Outermost bool
	// Skipped is the number of frames between the previous one and this one. They repeat the calls
	// of a deep recursion.
	Skipped int
}

// LookupAddress returns the address with which functions and lines must be looked up. It is in the
// instruction that the frame executes. A return address can belong to another line or function.
func (f Frame) LookupAddress() uint64 {
	if f.Call {
		return f.PC - 1
	}
	return f.PC
}

// Unwinder finds the frames of the threads of a process. It is not safe for concurrent use.
type Unwinder struct {
	process *stacktrace.Process
	machine *machine
	codes   map[location]code
	extra   []Table
	hints   hints
	// ehFrames and debugFrames contain the unwind information in files.
	ehFrames, debugFrames files
	// memory reads the stack, and text the instructions.
	memory, text pages
	steps        int // that are left of maxSteps
}

// New returns an Unwinder for a process. extra are tables for addresses that are not in .eh_frame.
// Their addresses are those in memory.
func New(p *stacktrace.Process, extra ...Table) *Unwinder {
	return &Unwinder{
		process: p, machine: machines[p.Machine], extra: extra, memory: pages{from: p.Memory}, text: pages{from: p.Memory},
		steps: maxSteps, codes: map[location]code{}, hints: hints{index: map[[2]uint64]int{}},
		ehFrames:    files{ehFrame, map[*stacktrace.Module]Table{}},
		debugFrames: files{debugFrame, map[*stacktrace.Module]Table{}},
	}
}

// Frames returns the frames of a thread with the given registers, the innermost one first. It ends
// at the outermost frame, or where the next one cannot be found. It also ends if the Unwinder has
// used about 10 seconds for all its threads. It skips most frames of a deep recursion.
func (u *Unwinder) Frames(registers stacktrace.Registers) iter.Seq[Frame] {
	return func(yield func(Frame) bool) {
		r := registers
		m := u.machine
		call := false
		switches := 0
		var deep recursion
		skipped := 0
		for ; u.steps > 0; u.steps-- {
			c := u.code(location{r[m.pc], call}, &r)
			if call && !c.executable {
				return
			}
			row := c.row
			guessed := c.row == nil
			if guessed {
				row = u.guess(&r, call, c.executable)
			}
			next, cfa, err := u.caller(row, &r)
			if err != nil && err != errOutermost && u.process.Machine == elf.EM_AARCH64 {
				next, cfa, err = u.caller(unknownFrameSize(row), &r)
			}
			if c.lacksTable {
				u.addHint(row, &r, &next, err == nil)
			}
			f := Frame{
				PC: r[m.pc], SP: r[m.sp], FP: r[m.fp], CFA: cfa, Call: call && !row.Signal, Signal: row.Signal, Context: row == m.signal,
				Called: c.called, Guessed: guessed, Outermost: err == errOutermost, Skipped: skipped,
				NoReturn: c.noReturn, Tiny: c.noReturn && row.kept.end <= maxTiny,
			}
			if !yield(f) || err != nil || next[m.pc] == 0 && !row.Signal {
				return
			}
			if next[m.sp] <= r[m.sp] {
				if switches++; switches > maxSwitches || next == r {
					return
				}
			}
			r = next
			call = !row.Signal
			skipped = 0
			if pc := row.Registers[m.pc]; pc.Kind == AtCFA {
				skipped = deep.skip(u, &r, cfa+uint64(pc.Offset))
			}
		}
	}
}
