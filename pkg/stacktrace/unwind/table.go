// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package unwind follows the calls on the stack of a thread, from the innermost function to the
// outermost one.
package unwind

import (
	"errors"

	"example.io/coredump/pkg/stacktrace"
)

// ErrNoRow is returned if a table has no row for an address.
var ErrNoRow = errors.New("no unwind information")

// Table contains unwind information.
type Table interface {
	// Row returns the row for an address. In the tables of a module, that is the address in memory
	// minus the bias of the module. It returns an error that wraps ErrNoRow if there is none.
	Row(address uint64) (*Row, error)
}

// Row describes how to restore the registers of the caller; see section 6.4 of DWARF 5.
type Row struct {
	// CFA is the rule for the canonical frame address: InRegister or ValueExpression.
	CFA Rule
	// Registers contains the rules for the registers, by DWARF number. The zero value means that
	// the register is unchanged, or for the stack pointer, that it is the CFA. The rule for the
	// program counter (16 for amd64, 32 for arm64) describes the return address.
	Registers [len(stacktrace.Registers{})]Rule
	// Signal is true for the code that runs after a signal handler. Its caller was interrupted, and
	// did not call a function.
	Signal bool
	// Switches is true if the caller can be on another stack. An extra table (see New) must set it
	// in each row with an expression, because a stacktrace.Hint cannot contain one.
	Switches bool
	// kept is zero unless the function keeps its stack frame forever.
	kept keptFrame
}

// Rule describes where the value of a register is.
type Rule struct {
	Kind RuleKind
	// Register is the DWARF number for InRegister.
	Register int
	Offset   int64
	// Expression is a DWARF expression.
	Expression []byte
}

// RuleKind is the kind of a Rule.
type RuleKind int

const (
	// Unchanged means that the register has the same value in the caller.
	Unchanged RuleKind = iota
	// Undefined means that the value is lost. If it is the return address, the frame is the
	// outermost one.
	Undefined
	// AtCFA means that the value is in memory at CFA + Offset.
	AtCFA
	// IsCFA means that the value is CFA + Offset.
	IsCFA
	// InRegister means that the value is that of another register + Offset.
	InRegister
	// AtExpression means that the value is in memory at the result of Expression.
	AtExpression
	// ValueExpression means that the value is the result of Expression.
	ValueExpression
)
