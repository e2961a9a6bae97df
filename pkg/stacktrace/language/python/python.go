// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package python finds the Python functions that the threads of a process were running. It supports
// CPython 3.8 to 3.15, also free-threaded builds.
//
// The interpreter runs Python functions in the C function _PyEval_EvalFrameDefault. A call of that
// function can run several Python functions, so their frames replace all of these calls at once.
//
// The package also recognizes the locks of the module threading. An RLock contains its owner. The
// owner of a Lock is only known if it is in a with statement.
//
// ReadHeap names the variables that hold the memory of a running process.
package python

import (
	"fmt"
	"strings"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language"
)

// Language finds the functions and the locks of Python. It never reads the values of variables.
var Language = language.Language{
	Name:    "Python",
	Symbols: []string{"_PyRuntime", "Py_Version", "Py_NewRef", "PyFrame_GetBack", "PyCode_NewWithPosOnlyArgs"},
	New: func(p *stacktrace.Process, symbols map[string]uint64) (*language.Runtime, error) {
		r, err := newReader(p, symbols)
		if err != nil {
			return nil, err
		}
		running := r.stacks()
		if len(running) == 0 {
			return nil, nil
		}
		return &language.Runtime{
			Merge: func(tid int64, stack []language.Call) []language.Call {
				return language.Interpreted(stack, running[tid], evaluates)
			},
			Lock: func(t *stacktrace.Thread, futex uint64) stacktrace.Wait {
				return r.lock(t, futex, running)
			},
		}, nil
	},
}

func newReader(p *stacktrace.Process, symbols map[string]uint64) (*reader, error) {
	r := &reader{Memory: p.Memory, Budget: maxRead, process: p, texts: map[uint64]string{}}
	runtime := symbols["_PyRuntime"]
	var err error
	r.layout, err = r.layoutOf(runtime, r.minorVersion(symbols))
	r.interpreter = r.Word(runtime + r.interpreters)
	if r.Err != nil {
		return nil, fmt.Errorf("read state of Python: %w", r.Err)
	}
	return r, err
}

// minorVersion returns N for Python 3.N. Each version before 3.11 is known by a function that it
// added to the C API.
func (r *reader) minorVersion(symbols map[string]uint64) int {
	switch {
	case symbols["Py_Version"] != 0:
		return r.Int32(symbols["Py_Version"]) >> 16 & 0xff
	case symbols["Py_NewRef"] != 0:
		return 10
	case symbols["PyFrame_GetBack"] != 0:
		return 9
	case symbols["PyCode_NewWithPosOnlyArgs"] != 0:
		return 8
	}
	return 7
}

// stacks returns the running functions of each thread by its TID, the innermost one first. Of deep
// recursions, it returns the 64 innermost and the 16 outermost functions.
func (r *reader) stacks() map[int64][]stacktrace.Frame {
	all := map[int64][]stacktrace.Frame{}
	for t, state := range r.states {
		if len(all[t.TID]) < maxFrames {
			all[t.TID] = append(all[t.TID], r.frames(state)...)
		}
	}
	return all
}

// states yields the address of each PyThreadState with its thread.
func (r *reader) states(yield func(*stacktrace.Thread, uint64) bool) {
	// The newest interpreter is the first one. Its functions are called by those of the older ones.
	for at := r.interpreter; at != 0; at = r.Word(at + r.nextInterpreter) {
		for state := r.Word(at + r.threads); state != 0; state = r.Word(state + r.nextThread) {
			if t := r.process.Pthread(r.Word(state + r.thread)); t != nil && !yield(t, state) {
				return
			}
		}
	}
}

// evaluates reports whether a frame runs Python functions. Builds of Python 3.14 with Clang use one
// function for each instruction.
func evaluates(f stacktrace.Frame) bool {
	name, _, _ := strings.Cut(f.Function, ".") // The compiler adds suffixes, such as ".cold".
	return name == "_PyEval_EvalFrameDefault" || strings.HasPrefix(name, "_TAIL_CALL_")
}
