// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package unwind

import "example.io/coredump/pkg/stacktrace"

// location is a program counter, and whether it is a return address.
type location struct {
	pc   uint64
	call bool
}

// code describes the code at a location.
type code struct {
	row        *Row // nil if there is no unwind information
	lacksTable bool // see Unwinder.row
	executable bool
	called     uint64 // see Frame
	noReturn   bool   // see Frame
}

// code returns the description of a location. r are the registers there.
func (u *Unwinder) code(at location, r *stacktrace.Registers) code {
	if c, ok := u.codes[at]; ok {
		return c
	}
	u.steps -= rowSteps
	c := code{executable: u.process.Executable(at.pc)}
	if c.executable {
		c.row, c.lacksTable = u.row(at, r)
		c.noReturn = u.cannotReturn(at, c.row)
		if at.call {
			c.called, _ = u.calledFunction(at.pc)
		}
	}
	if len(u.codes) == maxRows {
		clear(u.codes)
	}
	u.codes[at] = c
	return c
}

// row returns the unwind information for a location, or nil if there is none. lacksTable is true if
// a debugger can need a hint for the location.
func (u *Unwinder) row(at location, r *stacktrace.Registers) (_ *Row, lacksTable bool) {
	if u.afterHandler(at.pc) {
		return u.machine.signal, false
	}
	m := u.process.Module(at.pc)
	address := Frame{PC: at.pc, Call: at.call}.LookupAddress()
	if row := u.ehFrames.row(m, address); row != nil {
		return row, false
	}
	for _, t := range u.extra {
		if row, err := t.Row(address); err == nil {
			return row, true
		}
	}
	if row := u.debugFrames.row(m, address); row != nil {
		return row, false
	}
	if m == nil || m.File == nil {
		// Generated code has frame pointers. A debugger can have the file that is missing here.
		return nil, m == nil || m.BuildID == ""
	}
	return u.analyze(r, at), true
}

// afterHandler reports whether the code at an address runs after a signal handler.
func (u *Unwinder) afterHandler(pc uint64) bool {
	b := make([]byte, len(u.machine.trampoline))
	return u.text.ReadMemory(b, pc) == nil && string(b) == u.machine.trampoline
}

// files contains a table of each module. It opens them when they are needed.
type files struct {
	open   func(*stacktrace.Module) Table
	tables map[*stacktrace.Module]Table
}

// row returns the row for an address in memory, or nil if there is none.
func (f *files) row(m *stacktrace.Module, address uint64) *Row {
	if m == nil || m.File == nil {
		return nil
	}
	t, opened := f.tables[m]
	if !opened {
		t = f.open(m)
		f.tables[m] = t
	}
	if t == nil {
		return nil
	}
	row, err := t.Row(address - m.Bias)
	if err != nil {
		return nil
	}
	return row
}
