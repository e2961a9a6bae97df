// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package javascript finds the functions of JavaScript on the stacks of Node.js 18 to 26.
//
// V8, the engine of Node.js, interprets functions and compiles those that run often. Their frames
// have a frame pointer, so package unwind finds them. This package returns the function, the file
// and the line for such a frame. It does not find the class of a method, and it omits functions of
// V8 such as Array.map.
//
// V8 describes its objects in variables for debuggers. What they lack comes from the source code of
// V8, and from the package nodev8 of go.opentelemetry.io/ebpf-profiler.
//
// Paths that begin with src are below https://github.com/v8/v8/tree/13.6-lkgr, with the branch of
// their version. Node.js 18, 20, 22, 24 and 26 contain V8 10.2, 11.3, 12.4, 13.6 and 14.6. Unless a
// comment names versions, an offset holds for all of them; testdata has the memory of each.
package javascript

import (
	"cmp"
	"strings"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language"
)

// Language finds the functions of JavaScript.
var Language = language.Language{
	Name:    "JavaScript",
	Symbols: symbols(),
	New: func(p *stacktrace.Process, symbols map[string]uint64) (*language.Runtime, error) {
		v8, err := newEngine(p, symbols)
		if err != nil {
			return nil, err
		}
		return &language.Runtime{Merge: v8.merge}, nil
	},
}

// engine is the V8 in a process.
type engine struct {
	stacktrace.Reader
	process *stacktrace.Process
	layout  *layout
	// lineFeeds contains the number of line feeds in each section of a source code.
	lineFeeds map[section]int
}

func newEngine(p *stacktrace.Process, symbols map[string]uint64) (*engine, error) {
	const budget = 128 << 20 // ten thousand frames
	v := &engine{Memory: p.Memory, Budget: budget, process: p, lineFeeds: map[section]int{}}
	l, err := newLayout(&v.Reader, symbols)
	if err != nil {
		return nil, err
	}
	v.layout = l
	return v, nil
}

// merge replaces the functions of calls. V8 runs functions of JavaScript in generated code and in
// its own functions, which can lack symbols. All have frame pointers. Other functions have the
// frame pointer of their caller.
func (v *engine) merge(_ int64, stack []language.Call) []language.Call {
	for i := range stack {
		c := &stack[i]
		builtin := strings.HasPrefix(c.Name(), "Builtins_")
		if !builtin && c.Name() != "" {
			continue
		}
		var found []stacktrace.Frame
		if c.CFA == c.FP+16 {
			found = v.frames(c.FP, c.LookupAddress())
		}
		if found != nil || builtin {
			c.Functions = found
			c.Guessed = false
		}
	}
	return stack
}

// Offsets from the frame pointer, see src/execution/frame-constants.h.
const (
	contextBelow        = 8 // or the type of the frame, if it is not of a function
	functionBelow       = 16
	bytecodesBelow      = 32 // not in optimized functions
	bytecodeOffsetBelow = 40 // only in interpreted functions
)

// frames returns the functions that a frame on the stack executes, the innermost one first. There
// are several if the compiler has inlined calls. fp is the frame pointer. pc is an address in the
// current instruction, which is less than the return address.
//
// It returns nil if the frame does not belong to a function in a script. Other frames of V8
// have symbols like Builtins_JSEntry and Builtins_ArrayForEach.
//
// The names are those in Error.stack, but without "new" and the class. The line is that of the
// beginning of the function if V8 does not know the exact one.
func (v *engine) frames(fp, pc uint64) []stacktrace.Frame {
	l := v.layout
	if kind := v.kind(v.Word(fp - contextBelow)); kind < l.firstContext || kind > l.lastContext {
		return nil
	}
	f, ok := v.function(v.field(v.Word(fp-functionBelow), l.functionInfo))
	if !ok || f.script == 0 {
		return nil
	}
	code, offset := v.findCode(pc)
	kind := v.codeKind(code)
	if kind > l.sparkplug {
		if frames := v.translatedCalls(code, offset); frames != nil {
			return frames
		}
		frames, at := v.inlinedCalls(code, offset)
		return append(frames, v.frame(f, at))
	}
	bytecodes := v.Word(fp - bytecodesBelow)
	if kind == l.sparkplug {
		sizes := v.table(v.field(code, l.codePositions))
		offset = bytecodeOffset(sizes, v.byteElements(bytecodes, l.bytecodes), l.bytecodeSizes, offset)
	} else {
		offset = integer(v.Word(fp-bytecodeOffsetBelow)) + 1 - l.bytecodes
	}
	positions := v.table(v.field(bytecodes, l.bytecodePositions))
	return []stacktrace.Frame{v.frame(f, findPosition(positions, offset, l.positionFlags))}
}

// frame returns the frame for a position in a function.
func (v *engine) frame(f function, at position) stacktrace.Frame {
	index := at.index()
	if index < 0 {
		index = f.start
	}
	return stacktrace.Frame{
		Function: cmp.Or(f.name, "<anonymous>"), File: v.file(f.script), Line: v.line(f.script, index),
		Language: stacktrace.JavaScript,
	}
}
