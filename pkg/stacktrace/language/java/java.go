// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package java finds the methods of Java on the stacks of OpenJDK 17, 21 and 25 for amd64, and the
// monitors for which threads wait.
//
// HotSpot, the virtual machine of OpenJDK, interprets methods and compiles those that run often.
// Compiled methods have no frame pointers, so this package also provides their unwind information.
// HotSpot describes its structures in tables for debuggers; see runtime/vmStructs.cpp in its source
// code, and package sun.jvm.hotspot of jhsdb. What the tables lack comes from the source code.
//
// Paths of that code are below https://github.com/openjdk/jdk/tree/jdk-21-ga/src/hotspot, in share
// or cpu, with the tag of their version. Unless a comment names versions, an offset holds for
// jdk-17-ga, jdk-21-ga and jdk-25-ga; the tests run all three.
package java

import (
	"debug/elf"
	"errors"
	"fmt"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language"
)

// Symbols of the pointers to the tables.
const structsSymbol, typesSymbol = "gHotSpotVMStructs", "gHotSpotVMTypes"

// Language finds the methods of Java.
var Language = language.Language{
	Name:    "Java",
	Symbols: []string{structsSymbol, typesSymbol},
	New: func(p *stacktrace.Process, symbols map[string]uint64) (*language.Runtime, error) {
		v, err := newVM(p, symbols)
		if err != nil {
			return nil, err
		}
		return &language.Runtime{Code: v, Merge: v.merge, Waits: v.waits()}, nil
	},
}

// vm is the HotSpot in a process. It implements unwind.Table.
type vm struct {
	stacktrace.Reader
	process *stacktrace.Process
	// offsets contains the offsets of fields by names such as "Method._constMethod", and the
	// addresses of static fields. sizes contains the sizes of types.
	offsets, sizes map[string]uint64
	version        int
	heaps          []codeHeap
	blobs          map[uint64]blob // by address of an instruction
	methods        map[uint64]method
}

func newVM(p *stacktrace.Process, symbols map[string]uint64) (*vm, error) {
	if p.Machine != elf.EM_X86_64 {
		return nil, errors.New("methods are only supported on amd64")
	}
	const budget = 64 << 20 // fifty thousand frames
	v := &vm{
		Memory: p.Memory, Budget: budget, process: p,
		blobs: map[uint64]blob{}, methods: map[uint64]method{},
	}
	v.offsets = v.fields(v.Word(symbols[structsSymbol]))
	v.sizes = v.types(v.Word(symbols[typesSymbol]))
	v.version = v.Int32(v.offsets["Abstract_VM_Version._vm_major_version"])
	// Until Java 8, HotSpot had a single heap for code, and its own versions: 25 is that of Java 8.
	_, modern := v.offsets["CodeCache._heaps"]
	supported := modern && slices.Contains([]int{17, 21, 25}, v.version)
	switch {
	case !supported && v.Err != nil:
		return nil, fmt.Errorf("read tables of HotSpot: %w", v.Err)
	case !modern:
		return nil, errors.New("versions 8 and older are not supported, only 17, 21 and 25")
	case !supported:
		return nil, fmt.Errorf("version %d of HotSpot is not supported, only 17, 21 and 25", v.version)
	}
	v.heaps = v.codeHeaps()
	return v, nil
}

// virtualFrame is the name of the frame in place of the missing calls of a virtual thread.
const virtualFrame = "<unknown calls of a virtual thread>"

// Texts for language.Call.Gap.
const (
	virtualGap = "Java: the outer calls of a virtual thread are missing, because they are on the heap"
	insideGap  = "Java: the line of the innermost method is unknown, and methods that were inlined into it can be missing"
)

// merge replaces the functions of calls. It omits the other generated code of HotSpot.
func (v *vm) merge(tid int64, stack []language.Call) []language.Call {
	for i := range stack {
		c := &stack[i]
		b := v.blob(c.LookupAddress())
		if b.address == 0 {
			continue
		}
		var exact bool
		c.Functions, exact = v.functions(b, c)
		// A virtual thread that has waited gets its frames back one by one. The outermost one
		// returns to a stub that copies the next; see runtime/continuationFreezeThaw.cpp.
		virtual := strings.Contains(b.name, continuationStubs)
		c.Guessed = virtual || !exact
		if virtual {
			c.Gap = virtualGap
			c.Functions = []stacktrace.Frame{{Function: virtualFrame}}
		} else if !exact && c.Functions != nil && tid == v.process.Threads[0].TID { // other threads often run, which is no problem
			c.Gap = insideGap
		}
	}
	return stack
}

// functions returns the methods that a frame of generated code executes, the innermost one first.
// HotSpot only records the position in a method at calls. Elsewhere, exact is false, and the result
// is the method that owns the frame, without a line, as in the hs_err file of HotSpot.
func (v *vm) functions(b blob, c *language.Call) (frames []stacktrace.Frame, exact bool) {
	// Offsets from the frame pointer of an interpreted method; see cpu/x86/frame_x86.hpp.
	const methodBelow, bytecodeBelow = 24, 64
	const noBytecode = -1
	switch b.name {
	case interpreter:
		method := v.Word(c.FP - methodBelow)
		bytecode := noBytecode
		if c.Call {
			bytecode = int(v.Word(c.FP-bytecodeBelow) - v.bytecodes(method))
		}
		return v.visible(v.frame(method, bytecode)), c.Call
	case compiledMethod, nativeMethod:
		if b.name == compiledMethod && c.Call {
			if calls, described := v.compiledCalls(b, v.returnAddress(b, c)); described {
				return calls, true
			}
		}
		return v.visible(v.frame(v.Word(b.address+v.offsets["nmethod._method"]), noBytecode)), b.name == nativeMethod
	}
	return nil, c.Call
}
