// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cause

import (
	"cmp"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
)

// Cause returns the frames that users see as the cause. These are the frames of Faulty, but after
// an error in a dependency they begin with its caller. It returns none if the thread has nothing to
// do with the error.
func (c Crash) Cause() frames.Stack {
	b := c.Blame()
	switch {
	case c.Bystander():
		return nil
	case len(c.Recursion(b.Cause())) > 0:
		return c.Faulty()
	}
	return b.User()
}

// Extension returns the frames from the place of an error in the dependency that Cause names, if
// that is an extension of Python with source lines. Otherwise it returns nil. Users install their
// own extensions like the packages of others, so that line can have the bug.
func (c Crash) Extension() frames.Stack {
	if !c.Stack.Contains(frames.Packaged) {
		return nil
	}
	blamed := c.Cause()
	calledByPython := len(blamed) > 0 && blamed[0].Dependency != "" && blamed[0].Language == string(stacktrace.Python)
	if !calledByPython {
		return nil
	}
	native := WithoutLibraryCall(c.Faulty())
	for len(native) > 1 && native[0].Inlined && strings.Contains(native[0].File, "/include/") { // such as Py_INCREF
		native = native[1:]
	}
	hasLine := !native[0].Is(frames.Script) && native[0].File != ""
	if !hasLine || native.Package() != blamed[0].Dependency {
		return nil
	}
	return native
}

// JNI returns the native frames of a fault in a library that Java has called, if Cause begins with
// a method of Java. Otherwise it returns nil. The frames begin with the innermost function that
// belongs neither to the C library nor to the virtual machine, and end before the method.
func (c Crash) JNI() frames.Stack {
	isJava := func(f frames.Frame) bool { return f.Language == string(stacktrace.Java) }
	if !slices.ContainsFunc(c.Stack, isJava) || c.Kind("SIGABRT") != v1alpha1.ErrorFault {
		return nil
	}
	if slices.IndexFunc(c.Cause(), isJava) != 0 {
		return nil
	}
	stack := c.Blame().Stack
	native := stack[:slices.IndexFunc(stack, isJava)]
	for i, f := range native {
		inFile := f.Module != "" || f.Inlined
		if inFile && !f.Is(frames.RuntimeLibrary|frames.Interpreter|frames.Toolchain) {
			return native[i:]
		}
		if f.Omitted > 0 { // that function can be missing
			break
		}
	}
	return nil
}

// Bystander reports whether the stack shows only where the runtime noticed the error: in a parked
// goroutine, in any thread of Go, in a garbage collection that no script has started, or in a
// reporter without any function of the program.
func (c Crash) Bystander() bool {
	if c.Rule < frames.Third || len(c.Stack) == 0 {
		return false
	}
	switch c.Kind("SIGABRT") {
	case v1alpha1.ErrorUncaught:
		return c.Stack[0].Is(frames.Parked) && !strings.HasSuffix(c.Code, GoDeadlock)
	case v1alpha1.ErrorHeapFull:
		return !c.Stack.Contains(frames.Script)
	case v1alpha1.ErrorAbort:
		blamed := c.Faulty()
		return IndexProgram(c.Stack) < 0 && blamed.Index(frames.Ending|frames.Logger) == 0
	case v1alpha1.ErrorSignal:
		return c.Stack.Contains(frames.Go) && c.Code != SentByTkill
	}
	return false
}

// User is like Cause. But if the error happened in a package that others have written, it begins
// with the innermost function of the user, and that frame names the package.
func (b Blame) User() frames.Stack {
	own := WithoutLibraryCall(b.Cause())
	if len(own) == 0 || own[0].Dependency != "" {
		return b.Cause()
	}
	if !own[0].Is(frames.Packaged) {
		if own[0].Is(frames.Script) { // it can have called an addon without source files
			return inside(b.Cause(), b.Stack[:b.First].Package())
		}
		return b.Cause()
	}
	switch user := IndexUser(own); {
	case user > 0 && !own[user].Is(frames.Main): // otherwise, the program lives in the package
		return inside(own[user:], own[:user].Package())
	case own[0].Is(frames.Script) && !own[0].Is(frames.Qualified):
		return inside(own, own.Package())
	}
	return b.Cause()
}

// IndexUser returns the index of the innermost function with a source file of the user, or -1.
func IndexUser(stack frames.Stack) int {
	scripted := stack.Contains(frames.Script)
	for i, f := range stack {
		launcher := f.Is(frames.Command) && f.Is(frames.TopLevel)
		generated := f.Is(frames.Generated) && f.File != stack[len(stack)-1].File // as after "python -c"
		switch {
		case f.Is(frames.Signal | frames.Unreadable):
			return -1
		case hasOwnSource(f, scripted) && !f.Is(frames.Packaged) && !launcher && !generated:
			return i
		}
	}
	return -1
}

// inside returns a stack with a dependency in its first frame. The name can be "".
func inside(stack frames.Stack, dependency string) frames.Stack {
	stack = slices.Clone(stack)
	stack[0].CrashFrame = new(*stack[0].CrashFrame)
	stack[0].Dependency = cmp.Or(dependency, stack[0].Dependency) // lists omit the frames that name it
	return stack
}
