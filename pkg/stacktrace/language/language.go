// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package language defines what a programming language adds to the stack traces of a process.
//
// To support another language with functions that are not in the symbols of files:
//
//   - Write a package with a Language, like pkg/stacktrace/language/python, and test it with
//     package languagetest. hack/external/runtimes pins the runtimes for the tests.
//   - Add it to the list in pkg/stacktrace/tracer/tracer.go.
//   - Add its name to Language in pkg/stacktrace/report.go.
//   - Add it to language.go and the tables in pkg/crash/frames. They determine the groups of
//     crashes, so they cannot change later.
//   - In test/e2e, add a program to languages_test.go, and its stack to stacks_test.go.
//   - Add it to the table in docs/languages.md.
package language

import (
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/unwind"
)

// Language is a programming language with functions that are not in the symbols of files.
type Language struct {
	// Name is the name in messages.
	Name string
	// Symbols are the symbols that New needs. The first one is only defined in the module that
	// contains the runtime of the language. If Symbols is empty, New searches the modules itself.
	Symbols []string
	// New returns the runtime in a process. symbols contains the addresses in memory of those
	// Symbols that the module defines. The result is nil if the process does not use the language,
	// or the version is not supported. It is valid also after an error.
	New func(p *stacktrace.Process, symbols map[string]uint64) (*Runtime, error)
}

// Runtime finds the functions of a language in a process. It is not safe for concurrent use. All
// addresses are those in memory. Fields that a language does not need are nil.
type Runtime struct {
	// Code contains the unwind information of code for which the files have none.
	Code unwind.Table
	// Functions returns the functions at an address, the innermost one first, or nil if the
	// language does not know it. They replace those of the symbols.
	Functions func(address uint64) []stacktrace.Frame
	// Merge replaces the functions of the calls that run code of the language. It can change the
	// stack, and returns the calls that remain, the innermost one first. It sets Guessed to false
	// if no frames can be missing at a call, and to true if some are.
	Merge func(tid int64, stack []Call) []Call
	// Fault is for languages that continue after the signal handler of a fault has returned. It
	// returns that fault, and the index of the call that it interrupted, or 0 if there is none.
	Fault func(stack []Call) (s corefile.Siginfo, interrupted int)
	// Waits contains the locks of the language for which threads wait, by thread ID. They replace
	// what the system call of the thread shows.
	Waits map[int64]stacktrace.Wait
	// Lock is for languages that do not know which threads wait. It returns the lock for which a
	// thread waits at the address of a futex, or an empty Wait.
	Lock func(t *stacktrace.Thread, futex uint64) stacktrace.Wait
	// Parked are the tasks that no thread runs. Unread is the number of further tasks, which exceed
	// a limit.
	Parked []Task
	Unread int
}

// Call is a native frame of a thread.
type Call struct {
	unwind.Frame
	// Functions are the functions that it executes, the innermost one first. If they are unknown,
	// the only element has no name. If Functions is empty, the stack trace omits the call.
	Functions []stacktrace.Frame
	// Gap describes for users which functions are missing at this call, or is "".
	Gap string
}

// Name returns the name of the function that contains the code of the call, also if others are
// inlined into it. It returns "" if it is unknown.
func (c *Call) Name() string {
	if len(c.Functions) == 0 {
		return ""
	}
	return c.Functions[len(c.Functions)-1].Function
}

// Task is a stack that can run on different threads, for example a goroutine.
type Task struct {
	ID int64
	// State describes what the task waits for.
	State string
	// Registers contains the program counter, the stack pointer and the frame pointer.
	Registers stacktrace.Registers
}
