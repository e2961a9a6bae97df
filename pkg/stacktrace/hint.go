// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stacktrace

// MaxHints limits Report.Hints.
const MaxHints = 2048

// Hint says how the caller of a frame was found without an unwind table of DWARF. A debugger needs
// it to find the same caller. Hints exist only for amd64.
type Hint struct {
	// PC is the program counter of the frames to which the hint applies.
	PC uint64 `json:"pc"`
	// SP is 0 unless the caller can be on another stack. The hint then applies only to the frame
	// with this stack pointer.
	SP uint64 `json:"sp,omitempty"`
	// Caller contains the program counter, the stack pointer and the frame pointer of the caller.
	// It is zero if the stack ends at the frame.
	Caller [3]Operand `json:"caller,omitzero"`
}

// Operand is the stack pointer of a frame plus an offset.
type Operand struct {
	Offset int64 `json:"offset,omitempty"`
	// FromFP is true if the frame pointer replaces the stack pointer.
	FromFP bool `json:"fromFP,omitempty"`
	// Load is true if the value is the word in memory at that address.
	Load bool `json:"load,omitempty"`
}

// Ends reports whether the stack ends at the frame.
func (h Hint) Ends() bool { return h.Caller == [3]Operand{} }
