// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stacktrace

import "example.io/coredump/pkg/corefile"

// FirstError describes the first error of the crashing thread. Its signal differs from the one that
// ended the process if a handler has raised another one, or the same one again.
type FirstError struct {
	corefile.Siginfo
	// StackOverflow is true if the thread has used its whole stack.
	StackOverflow bool `json:"stackOverflow,omitempty"`
	// MappedFile is the path of the file at the address of a SIGBUS.
	MappedFile string `json:"mappedFile,omitempty"`
	// Instruction is the kind of the instruction that failed, or "" if it is none of them.
	Instruction Instruction `json:"instruction,omitempty"`
	// InstructionSet is the set of a Missing instruction, such as AVX-512, if that is certain.
	InstructionSet string `json:"instructionSet,omitempty"`
}

// Instruction is a kind of instruction that always fails.
type Instruction string

const (
	// Trap is undefined on all processors. Compilers use it for failed checks.
	Trap Instruction = "trap"
	// Halt is hlt of amd64. abort(3) uses it if SIGABRT does not end the process.
	Halt Instruction = "halt"
	// Missing belongs to an extension that the processor lacks.
	Missing Instruction = "missing"
)
