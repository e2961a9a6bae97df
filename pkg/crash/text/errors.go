// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
)

// reported explains the errors that functions report.
var reported = map[frames.Error]string{
	frames.ErrorAssertion:       "failed assertion",
	frames.ErrorNewFailed:       "C++ exception in operator new, probably out of memory",
	frames.ErrorKeyOutOfRange:   "uncaught C++ exception: index or key out of range",
	frames.ErrorIndexOutOfRange: "uncaught C++ exception: index out of range",
	frames.ErrorThrown:          "uncaught C++ exception",
	frames.ErrorRethrown:        "uncaught C++ exception, thrown again",
	frames.ErrorPureVirtual:     "call of a pure virtual function",
	frames.ErrorStackSmashed:    "stack buffer overflow",
	frames.ErrorBufferOverflow:  "buffer overflow",
	frames.ErrorDamageAtFree:    "damaged heap: freed twice, or written out of bounds",
	frames.ErrorDamageAtMalloc:  "damaged heap: written out of bounds, or after it was freed",
	frames.ErrorRustBounds:      "Rust panic: index out of bounds",
	frames.ErrorRustNone:        "Rust panic: unwrap of None",
	frames.ErrorRustError:       "Rust panic: unwrap of an error",
	frames.ErrorGoDeadlock:      "deadlock: all goroutines wait",
	frames.ErrorGoNil:           "Go panic: nil pointer",
	frames.ErrorGoBounds:        "Go panic: index out of range",
	frames.ErrorGoNilMap:        "Go panic: write to a nil map",
	frames.ErrorGoPanic:         "Go panic",
	frames.ErrorGoFatal:         "fatal error of the Go runtime",
	frames.ErrorNoMemory:        "out of memory",
	frames.ErrorRustPanic:       "Rust panic",
	frames.ErrorPanic:           "panic",
	frames.ErrorCheck:           "failed check",
	frames.ErrorInvalidFree:     "abort by the allocator (probably an invalid free)",
}

// nullCall describes a frame at address 0.
const nullCall = "call through a " + cause.NullPointer

// signals explain the signals of which the cause is unknown.
var signals = map[string]string{
	"SIGABRT": "abort",
	"SIGBUS":  "invalid memory access (SIGBUS)",
	"SIGFPE":  "arithmetic error",
	"SIGILL":  "invalid instruction",
	"SIGSEGV": "invalid memory access",
	"SIGSYS":  "forbidden system call",
	"SIGTRAP": "trap (failed check of the program)",
}

// aborts say why the programs of a language usually end themselves with SIGABRT.
var aborts = map[stacktrace.Language]string{
	stacktrace.Rust: "Rust panic",
	stacktrace.Go:   "Go panic or fatal error",
	stacktrace.Java: "fatal error of the Java virtual machine",
}
