// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package frames

// Role is a set of facts about a frame.
type Role uint64

// The roles are sorted by what usually shows them: the function, its source file, or its module.
const (
	// Standard is a function of the standard library of C++ or Rust.
	Standard Role = 1 << iota
	// Library is a function of the standard library of Go, Java or .NET.
	Library
	// Linked is a function of a runtime that programs often contain without its source file.
	Linked
	// Logger is a function of a logging library that ends the program after a failed check.
	Logger
	// FailedCheck is a logger with all that it calls: no function inside it can be the cause.
	FailedCheck
	// Ending is a function that a program calls to end on purpose. Others, such as __assert_fail
	// and free, have found an error of their caller.
	Ending
	// Throw throws an exception of C++.
	Throw
	// Reporter has a name which says that it reports an error, or allocates memory.
	Reporter
	// OnlyReporter does nothing but report an error, so even main or a standard library is a
	// better cause.
	OnlyReporter
	// GivingUp is a reporter that a program calls for a panic or a failed assertion.
	GivingUp
	// Checking is like GivingUp, and includes variants such as assert_with_info.
	Checking
	// Describing describes or tests the state of a program before it ends.
	Describing
	// Helper fails because of its callers, so that each caller is a different bug.
	Helper
	// Dispatcher calls many unrelated functions, so it says nothing about one of them.
	Dispatcher
	// Unreadable stands for a line of a log that has an unknown format.
	Unreadable
	// TopLevel is the code of a script outside its functions.
	TopLevel
	// Network sends or receives through a socket, and Accepting waits for the next client.
	Network
	Accepting
	// NativeMethod implements a method of a dependency of Java. Its whole module counts as a part
	// of the dependency.
	NativeMethod
	// Parked is the innermost function of a goroutine that waits.
	Parked
	// FaultHandler is a signal handler for faults. Records of release 21d51f4 lack the signal.
	FaultHandler
	// Watchdog is a function of a thread that ends a process when it hangs.
	Watchdog
	// Main is the first function of a compiled program.
	Main
	// Part is a branch that the compiler has moved out of its function.
	Part
	// Signal is the frame between a signal handler and the function that it has interrupted.
	Signal
	// Evaluator runs a script in a program that contains an interpreter.
	Evaluator
	// GoRuntime is a function of the runtime of Go.
	GoRuntime
	// GoPanic starts a panic.
	GoPanic
	// GoDeadlock finds that all goroutines wait.
	GoDeadlock
	// GoSignalHandler is on the stack if a signal has ended a Go program, but not after a panic.
	GoSignalHandler
	// JavaScriptHeapFull reports that V8 cannot allocate an object.
	JavaScriptHeapFull
	// JavaLimit reports that HotSpot has reached any of its limits on memory.
	JavaLimit
	// JavaAllocator allocates an object on the heap of Java.
	JavaAllocator
	// Asyncio, NodeLoop and Tokio are schedulers that keep waiting tasks on the heap, where no
	// stack shows them.
	Asyncio
	NodeLoop
	Tokio

	// Toolchain has a source file of a compiler or a standard library.
	Toolchain
	// Header has its line in a standard header of C++.
	Header
	// Dependency belongs to a library that is built or installed with the program.
	Dependency
	// Packaged is a dependency with a known name. The pattern of its row must capture the name in
	// its first group.
	Packaged
	// Command has its source file in a directory for commands, where installers put launchers.
	Command
	// Generated is code that a library has compiled from a text.
	Generated

	// RuntimeLibrary is in the library of a language, an allocator or a sanitizer.
	RuntimeLibrary
	// Allocator is in a library that replaces malloc and free.
	Allocator
	// Installed is in another library of the distribution, which the owner has not claimed.
	Installed
	// Shared is in a directory that the loader searches for all programs. Libraries in other
	// directories usually belong to one program.
	Shared
	// Loaded is in a module that extends a program, and therefore counts as a part of it.
	Loaded
	// Linkable is in a library with a name that the linker can find.
	Linkable
	// Executable is in a file that is neither a library nor an addon of Node.js.
	Executable
	// Interpreter is in a program that runs scripts. Its functions are the same for all scripts.
	Interpreter
	// UnreadRuntime is in a runtime that package stacktrace does not support.
	UnreadRuntime

	// Named has the name of its function. This role and the following ones have no rows; see
	// derive.
	Named
	// Abort is abort(3).
	Abort
	// Go is a function in Go.
	Go
	// Script is a function that an interpreter or a virtual machine runs, as in Python and Java.
	Script
	// Managed is in a language with a runtime that ends the program with SIGABRT after each fault.
	Managed
	// Qualified is in a language in which the name alone shows whether it has the role Library.
	Qualified
	// System is in a library that is not a part of the program.
	System
	// Claimed is in a library that the owner of the program has named as a part of it.
	Claimed
	// Delegating is a function that the owner of the program has named as a helper.
	Delegating
)
