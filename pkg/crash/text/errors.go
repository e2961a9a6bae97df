// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
)

// reasons explain the functions that report an error. The first entry whose functions are all on
// the stack counts.
var reasons = []struct{ functions, text string }{
	{"__assert_fail", "failed assertion"},
	{"__cxa_throw,operator new", "C++ exception in operator new, probably out of memory"},
	{"__cxa_throw,std::__throw_out_of_range", "uncaught C++ exception: index or key out of range"},
	{"__cxa_throw,std::__throw_out_of_range_fmt", "uncaught C++ exception: index out of range"},
	{"__cxa_throw", "uncaught C++ exception"},
	{"__cxa_rethrow", "uncaught C++ exception, thrown again"},
	{"std::rethrow_exception", "uncaught C++ exception, thrown again"},
	{"__cxa_pure_virtual", "call of a pure virtual function"},
	{"__stack_chk_fail", "stack buffer overflow"},
	{"__fortify_fail", "buffer overflow"},
	{"abort,free", "damaged heap: freed twice, or written out of bounds"},
	{"abort,malloc", "damaged heap: written out of bounds, or after it was freed"},
	{"core::panicking::panic_bounds_check", "Rust panic: index out of bounds"},
	{"core::option::unwrap_failed", "Rust panic: unwrap of None"},
	{"core::option::expect_failed", "Rust panic: unwrap of None"},
	{"core::result::unwrap_failed", "Rust panic: unwrap of an error"},
	{"runtime.checkdead", "deadlock: all goroutines wait"},
	{"runtime.gopanic,runtime.panicmem", "Go panic: nil pointer"},
	{"runtime.gopanic,runtime.panicBounds", "Go panic: index out of range"}, // since Go 1.26
	{"runtime.gopanic,runtime.goPanicIndex", "Go panic: index out of range"},
	{"runtime.gopanic,runtime.mapassign_faststr", "Go panic: write to a nil map"},
	{"runtime.gopanic,runtime.mapassign", "Go panic: write to a nil map"},
	{"runtime.gopanic", "Go panic"},
	{"runtime.throw", "fatal error of the Go runtime"},
}

// reporters explain the other functions that report an error, by words in their names. The first
// entry that matches counts.
var reporters = []struct {
	name *regexp.Regexp
	text string
}{
	{regexp.MustCompile(`(?i:out_?of_?memory|(^|_)oom(_|$)|alloc_?(error|fail))|OOM[A-Z][a-z]`), "out of memory"},
	{regexp.MustCompile(`(?i)assert`), "failed assertion"},
	{regexp.MustCompile(`^(core|std)::panicking::`), "Rust panic"},
	{regexp.MustCompile(`(?i)panic`), "panic"},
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

// reported returns the error that the functions report, or "".
func reported(stack frames.Stack) string {
	reporting := map[string]bool{}
	for _, f := range stack {
		reporting[f.Function] = true
	}
	for _, r := range reasons {
		if !slices.ContainsFunc(strings.Split(r.functions, ","), func(f string) bool { return !reporting[f] }) {
			return r.text
		}
	}
	for _, r := range reporters {
		if slices.ContainsFunc(stack, func(f frames.Frame) bool { return r.name.MatchString(f.Function) }) {
			return r.text
		}
	}
	if stack.Contains(frames.FailedCheck) {
		return "failed check"
	}
	// free can end with a jump, so that its name is not on the stack.
	if i := stack.Index(frames.Allocator); i > 0 && stack[i-1].Is(frames.Abort) {
		return "abort by the allocator (probably an invalid free)"
	}
	return ""
}
