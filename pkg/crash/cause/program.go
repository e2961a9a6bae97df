// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cause

import (
	"slices"

	"example.io/coredump/pkg/crash/frames"
)

// NotProgram are the roles of the names that no function of the program has.
const NotProgram = frames.Standard | frames.Linked | frames.Logger

// Foreign are the roles of functions that others have written, so that a caller can have the bug.
const Foreign = frames.Dependency | frames.Installed

// IndexOwn returns the index of the innermost function of the program, or -1.
func IndexOwn(stack frames.Stack) int {
	scripted := stack.Contains(frames.Script)
	i := slices.IndexFunc(stack, func(f frames.Frame) bool { return isCertain(f, scripted) })
	if i < 0 {
		return slices.IndexFunc(stack, func(f frames.Frame) bool { return isOwn(f, scripted) })
	}
	if i > 0 && !scripted && callsBack(stack[i], stack[i-1]) {
		inExecutable := func(f frames.Frame) bool { return f.Is(frames.Executable) && isOwn(f, false) }
		if callback := slices.IndexFunc(stack[:i], inExecutable); callback >= 0 {
			return callback
		}
	}
	return i
}

// callsBack reports whether a library has called the program, as an event loop does. A module calls
// its host instead, and an executable can contain functions such as free.
func callsBack(caller, called frames.Frame) bool {
	return caller.Is(frames.Linkable) && !caller.Is(frames.Loaded|frames.Claimed) &&
		called.Is(frames.Executable) && !called.Is(frames.Interpreter|frames.Linked)
}

// isCertain reports whether a function takes precedence over its callers, even if these have source
// files. The modules of an interpreter do not: the script says more.
func isCertain(f frames.Frame, scripted bool) bool {
	loaded := f.Is(frames.Loaded) && !scripted && isOwn(f, false)
	return loaded || hasOwnSource(f, scripted)
}

// hasOwnSource reports whether the source file of a function belongs to the program. If the program
// is a script, the functions of its interpreter do not.
func hasOwnSource(f frames.Frame, scripted bool) bool {
	// Compilers do not describe all inlined functions. The line can then be in a header of C++,
	// although the function is not.
	onlyLine := f.Is(frames.Header) && !f.Is(frames.Linked)
	switch {
	case !f.Is(frames.Named) || f.Is(frames.Standard|frames.Logger):
		return false
	case f.File == "":
		return f.Is(frames.Claimed | frames.Unreadable)
	case f.Is(frames.Toolchain) && !onlyLine:
		return false
	case f.Is(frames.Qualified | frames.Script):
		return !f.Is(frames.Library)
	case scripted && f.Is(frames.Interpreter):
		return false
	}
	return !f.Is(frames.System)
}

// isOwn is like hasOwnSource, for programs without line numbers. It also accepts unnamed functions.
func isOwn(f frames.Frame, scripted bool) bool {
	switch {
	case scripted && !f.Is(frames.Claimed):
		return f.Is(frames.Script) && !f.Is(frames.OnlyReporter)
	case !f.Is(frames.Named):
		return f.Address != "" && !f.Is(frames.System)
	case f.Is(frames.Qualified):
		return !f.Is(frames.Library)
	}
	return f.File == "" && !f.Is(frames.Signal|frames.System|NotProgram)
}

// IndexProgram is like IndexOwn, but also finds programs that live in a library, such as jq. If the
// caller of a library is main or has no name, the library says more about the bug.
func IndexProgram(stack frames.Stack) int {
	own := IndexOwn(stack)
	saysMore := own >= 0 && stack[own].Is(frames.Named) && !stack[own].Is(frames.Main)
	if saysMore || stack.Contains(frames.Script) {
		return own
	}
	for i, f := range stack {
		if inLibrary := f.Is(frames.Installed) && !f.Is(NotProgram); i == own || inLibrary {
			return i
		}
	}
	return -1
}

// BeginsWithOwn reports whether the first frame is a function of the program with a name.
func BeginsWithOwn(stack frames.Stack) bool {
	return len(stack) > 0 && stack[0].Is(frames.Named) && IndexOwn(stack) == 0
}
