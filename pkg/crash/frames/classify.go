// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package frames says what each frame of a stack is: a function of a standard library, one that
// only reports an error, and so on. Rule.Classify finds these roles once, from the tables in
// byfunction.go and bypath.go. The search for the cause of a crash reads only roles.
//
// The roles determine the groups of crashes, so a row must never change for a released rule. To
// correct one, end it with the last released rule, and add a row that begins with the next one.
// The same applies to the constants that rows use, such as javaPackages.
//
// If Current is released, first add a Rule in table.go.
package frames

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace"
)

// Frame is a frame with its roles.
type Frame struct {
	*v1alpha1.CrashFrame
	roles Role
}

// Is reports whether the frame has any of the roles.
func (f Frame) Is(roles Role) bool { return f.roles&roles != 0 }

// Stack contains the frames of a thread, the innermost one first.
type Stack []Frame

// Index returns the index of the first frame with any of the roles, or -1.
func (s Stack) Index(roles Role) int {
	return slices.IndexFunc(s, func(f Frame) bool { return f.Is(roles) })
}

// Contains reports whether a frame has any of the roles.
func (s Stack) Contains(roles Role) bool { return s.Index(roles) >= 0 }

// Physical returns 0, or the index of the function into which the first one is inlined. Only that
// frame has a module.
func (s Stack) Physical() int {
	return max(0, slices.IndexFunc(s, func(f Frame) bool { return !f.Inlined }))
}

// Plain returns a copy of the frames without their roles.
func (s Stack) Plain() []v1alpha1.CrashFrame {
	plain := slices.Grow([]v1alpha1.CrashFrame(nil), len(s))
	for _, f := range s {
		plain = append(plain, *f.CrashFrame)
	}
	return plain
}

// Classify returns the frames with the roles that they have in a rule. The result points to them.
func (r Rule) Classify(frames []v1alpha1.CrashFrame) Stack {
	stack := make(Stack, len(frames))
	var module Role
	var native string // the module of the last frame with the role NativeMethod
	for i := len(frames) - 1; i >= 0; i-- {
		f := &frames[i]
		if !f.Inlined {
			module = byModule.roles(query{rule: r, part: f.Module})
		}
		q := query{r, stacktrace.Language(f.Language), f.Function}
		roles := byFile.roles(query{rule: r, part: f.File}) | languages[q.language].roles
		roles |= byFunction.roles(q) | byWords.roles(q) | byMethod.roles(q)
		if t := byLanguage[q.language]; t != nil {
			roles |= Qualified | t.roles(q)
		}
		if roles&NativeMethod != 0 {
			native = f.Module
		}
		if native != "" && f.Module == native {
			module |= Dependency | Packaged
		}
		stack[i] = Frame{f, roles | module}
		stack[i].derive()
	}
	if r >= Third {
		stack.markOtherDomain()
	}
	return stack
}

// Traced classifies the frames of a stack trace with the current rule.
func Traced(frames []stacktrace.Frame) Stack { return Current.Classify(Convert(frames)) }

// derive corrects the roles of the tables with the other facts about a frame.
func (f *Frame) derive() {
	if f.Function != "" {
		f.roles |= Named
	}
	if stacktrace.IsAbort(f.Function) {
		f.roles |= Abort | Ending
	} else if stacktrace.SendsSignal(f.Function) {
		f.roles |= Ending
	}
	if f.Is(Script) {
		f.roles &^= Abort | Reporter
	}
	switch f.Role {
	case v1alpha1.FrameHelper:
		f.roles |= Helper | Delegating
	case v1alpha1.FrameOwn:
		f.roles = f.roles&^(RuntimeLibrary|Installed|Dependency|Packaged) | Claimed
	}
	switch {
	case f.Is(RuntimeLibrary):
		f.roles = f.roles&^(Installed|Loaded) | System
	case !f.Is(Installed) || f.File != "": // distributions remove the source lines
	case f.Is(Shared) || !f.Is(Named|Loaded):
		f.roles |= System
	}
}
