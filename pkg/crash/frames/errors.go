// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package frames

import (
	"regexp"
	"slices"
	"strings"
)

// Error is an error that functions on a stack report. It is not stored, and no group depends on it,
// so its tables apply to all rules.
type Error int

// Package text has the wording of these errors.
const (
	ErrorUnknown Error = iota
	ErrorAssertion
	ErrorNewFailed
	ErrorKeyOutOfRange
	ErrorIndexOutOfRange
	ErrorThrown
	ErrorRethrown
	ErrorPureVirtual
	ErrorStackSmashed
	ErrorBufferOverflow
	ErrorDamageAtFree
	ErrorDamageAtMalloc
	ErrorRustBounds
	ErrorRustNone
	ErrorRustError
	ErrorGoDeadlock
	ErrorGoNil
	ErrorGoBounds
	ErrorGoNilMap
	ErrorGoPanic
	ErrorGoFatal
	ErrorNoMemory
	ErrorRustPanic
	ErrorPanic
	ErrorCheck
	ErrorInvalidFree
)

// errorsByFunctions contains the functions that report an error. The first entry whose functions
// are all on the stack counts.
var errorsByFunctions = []struct {
	functions string
	reported  Error
}{
	{"__assert_fail", ErrorAssertion},
	{"__cxa_throw,operator new", ErrorNewFailed},
	{"__cxa_throw,std::__throw_out_of_range", ErrorKeyOutOfRange},
	{"__cxa_throw,std::__throw_out_of_range_fmt", ErrorIndexOutOfRange},
	{"__cxa_throw", ErrorThrown},
	{"__cxa_rethrow", ErrorRethrown},
	{"std::rethrow_exception", ErrorRethrown},
	{"__cxa_pure_virtual", ErrorPureVirtual},
	{"__stack_chk_fail", ErrorStackSmashed},
	{"__fortify_fail", ErrorBufferOverflow},
	{"abort,free", ErrorDamageAtFree},
	{"abort,malloc", ErrorDamageAtMalloc},
	{"core::panicking::panic_bounds_check", ErrorRustBounds},
	{"core::option::unwrap_failed", ErrorRustNone},
	{"core::option::expect_failed", ErrorRustNone},
	{"core::result::unwrap_failed", ErrorRustError},
	{"runtime.checkdead", ErrorGoDeadlock},
	{"runtime.gopanic,runtime.panicmem", ErrorGoNil},
	{"runtime.gopanic,runtime.panicBounds", ErrorGoBounds}, // since Go 1.26
	{"runtime.gopanic,runtime.goPanicIndex", ErrorGoBounds},
	{"runtime.gopanic,runtime.nilinterhash", ErrorGoPanic}, // the type of a key has no hash
	{"runtime.gopanic,runtime.interhash", ErrorGoPanic},
	{"runtime.gopanic,runtime.mapassign", ErrorGoNilMap}, // each type of key has its variant
	{"runtime.gopanic,runtime.mapassign_fast32", ErrorGoNilMap},
	{"runtime.gopanic,runtime.mapassign_fast64", ErrorGoNilMap},
	{"runtime.gopanic,runtime.mapassign_fast64ptr", ErrorGoNilMap},
	{"runtime.gopanic,runtime.mapassign_faststr", ErrorGoNilMap},
	{"runtime.gopanic", ErrorGoPanic},
	{"runtime.throw", ErrorGoFatal},
}

// errorsByWords contains the other functions that report an error, by words in their names. The
// first entry that matches counts.
var errorsByWords = []struct {
	name     *regexp.Regexp
	reported Error
}{
	{regexp.MustCompile(`(?i:out_?of_?memory|(^|_)oom(_|$)|alloc_?(error|fail))|OOM[A-Z][a-z]`), ErrorNoMemory},
	{regexp.MustCompile(`(?i)assert`), ErrorAssertion},
	{regexp.MustCompile(`^(core|std)::panicking::`), ErrorRustPanic},
	{regexp.MustCompile(`(?i)panic`), ErrorPanic},
}

// Reported returns the error that the functions of a stack report.
func Reported(stack Stack) Error {
	reporting := map[string]bool{}
	for _, f := range stack {
		reporting[f.Function] = true
	}
	for _, r := range errorsByFunctions {
		if !slices.ContainsFunc(strings.Split(r.functions, ","), func(f string) bool { return !reporting[f] }) {
			return r.reported
		}
	}
	for _, r := range errorsByWords {
		if slices.ContainsFunc(stack, func(f Frame) bool { return r.name.MatchString(f.Function) }) {
			return r.reported
		}
	}
	if stack.Contains(FailedCheck) {
		return ErrorCheck
	}
	// free can end with a jump, so that its name is not on the stack.
	if i := stack.Index(Allocator); i > 0 && stack[i-1].Is(Abort) {
		return ErrorInvalidFree
	}
	return ErrorUnknown
}
