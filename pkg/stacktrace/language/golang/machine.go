// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"debug/elf"
	"encoding/binary"

	"example.io/coredump/pkg/stacktrace/unwind"
)

// machine describes the frames of a processor architecture. The registers have their DWARF numbers.
type machine struct {
	fp, sp, pc int
	// link is 0 if calls save the return address on the stack.
	link int
	// goroutine is the register with the address of the current runtime.g.
	goroutine int
	// runtime.asmcgocall saves the address of runtime.g and the depth of its stack at these offsets
	// from the stack pointer.
	savedG, savedDepth byte
}

var machines = map[elf.Machine]*machine{
	elf.EM_X86_64:  {fp: 6, sp: 7, pc: 16, goroutine: 14, savedG: 8, savedDepth: 0},
	elf.EM_AARCH64: {fp: 29, sp: 31, pc: 32, link: 30, goroutine: 28, savedG: 0, savedDepth: 8},
}

// row returns the row for a function with a frame of the given size. On amd64, the return address
// is above the frame. On arm64, it is at the lower end of the frame, or in the link register if
// there is no frame. The frame pointer of the caller is below the return address.
func (m *machine) row(size int64) *unwind.Row {
	row := &unwind.Row{}
	returned := int64(8)
	if m.link != 0 {
		returned = size
	}
	if size > 0 {
		row.Registers[m.fp] = unwind.Rule{Kind: unwind.AtCFA, Offset: -returned - 8}
	}
	row.Registers[m.pc] = unwind.Rule{Kind: unwind.AtCFA, Offset: -returned}
	row.CFA = unwind.Rule{Kind: unwind.InRegister, Register: m.sp, Offset: size}
	switch {
	case m.link == 0:
		row.CFA.Offset += returned
	case size == 0:
		row.Registers[m.pc] = unwind.Rule{Kind: unwind.InRegister, Register: m.link}
	}
	return row
}

// useFramePointer finds the frame with the frame pointer, which is the address where the function
// has saved that of its caller.
func (m *machine) useFramePointer(row *unwind.Row, size int64) {
	row.Switches = true
	row.CFA = unwind.Rule{Kind: unwind.InRegister, Register: m.fp, Offset: 16}
	if m.link != 0 {
		row.CFA.Offset = size + 8
	}
}

// inject changes the row for a function that a signal handler has added to the stack. The
// interrupted function seems to have called it. On arm64, the handler has saved the link register
// above it.
func (m *machine) inject(row *unwind.Row) {
	row.Signal = true
	if m.link != 0 {
		const added = 16
		row.CFA.Offset += added
		row.Registers[m.pc].Offset -= added
		row.Registers[m.fp].Offset -= added
		row.Registers[m.link] = unwind.Rule{Kind: unwind.AtCFA, Offset: -added}
	}
}

// Operations of DWARF expressions. breg0 is followed by the other registers.
const (
	deref = 0x06
	minus = 0x1c
	plus  = 0x23
	breg0 = 0x70
)

// leaveC changes the row for runtime.asmcgocall, which calls C functions on the stack of the
// thread. Its own frame is on the stack of the goroutine.
func (m *machine) leaveC(row *unwind.Row) {
	const end = 8 // runtime.g.stack.hi
	sp := breg0 + byte(m.sp)
	row.Switches = true
	row.CFA = unwind.Rule{Kind: unwind.ValueExpression, Expression: binary.AppendUvarint([]byte{
		sp, m.savedG, deref, plus, end, deref, sp, m.savedDepth, deref, minus, plus,
	}, uint64(row.CFA.Offset))}
}

// restoreGoroutine changes the row for runtime.morestack, which never returns. Its caller is saved
// in runtime.g.sched of the goroutine.
func (m *machine) restoreGoroutine(row *unwind.Row, l *layout) {
	saved := func(offset uint64) []byte {
		e := binary.AppendUvarint([]byte{breg0 + byte(m.goroutine), thread, deref, plus}, l.current)
		return binary.AppendUvarint(append(e, deref, plus), sched+offset)
	}
	row.Switches = true
	row.CFA = unwind.Rule{Kind: unwind.ValueExpression, Expression: append(saved(schedSP), deref)}
	row.Registers[m.pc] = unwind.Rule{Kind: unwind.AtExpression, Expression: saved(schedPC)}
	row.Registers[m.fp] = unwind.Rule{Kind: unwind.AtExpression, Expression: saved(l.bp)}
	if m.link != 0 {
		row.Registers[m.link] = unwind.Rule{Kind: unwind.AtExpression, Expression: saved(l.lr)}
	}
}
