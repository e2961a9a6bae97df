// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package unwind

import (
	"debug/elf"
	"slices"

	"example.io/coredump/pkg/stacktrace"
)

// hints contains one hint for each program counter and stack pointer.
type hints struct {
	all   []stacktrace.Hint
	index map[[2]uint64]int
}

// Hints returns the hints for the frames that Frames has returned so far.
func (u *Unwinder) Hints() []stacktrace.Hint { return slices.Clone(u.hints.all) }

// addHint notes that a row has led from the registers r to next. found is false if it has failed.
func (u *Unwinder) addHint(row *Row, r, next *stacktrace.Registers, found bool) {
	if u.process.Machine != elf.EM_X86_64 {
		return
	}
	h := stacktrace.Hint{PC: r[amd64PC]}
	if row.Switches {
		h.SP = r[amd64SP]
	}
	key := [2]uint64{h.PC, h.SP}
	i, known := u.hints.index[key]
	if known && !u.hints.all[i].Ends() { // the end of one stack must not end the others
		return
	}
	interrupted := row.Signal // possibly at an invalid address
	hasCaller := found && (interrupted || u.process.Executable(next[amd64PC]))
	if hasCaller {
		for j, register := range []int{amd64PC, amd64SP, amd64FP} {
			h.Caller[j] = operand(row, register, next[register]-h.SP)
		}
	}
	if known {
		u.hints.all[i] = h
	} else if len(u.hints.all) < stacktrace.MaxHints {
		u.hints.index[key] = len(u.hints.all)
		u.hints.all = append(u.hints.all, h)
	}
}

// operand converts the rule for a register. An Operand cannot express the rules of a row that
// switches stacks. It then holds distance, which is the rule's result minus the stack pointer.
func operand(row *Row, register int, distance uint64) stacktrace.Operand {
	rule := &row.Registers[register]
	switch {
	case row.Switches:
		return stacktrace.Operand{Offset: int64(distance)}
	case register == amd64FP && rule.Kind == Unchanged:
		return stacktrace.Operand{FromFP: true}
	}
	return stacktrace.Operand{
		Offset: row.CFA.Offset + rule.Offset, FromFP: row.CFA.Register == amd64FP, Load: rule.Kind == AtCFA,
	}
}
