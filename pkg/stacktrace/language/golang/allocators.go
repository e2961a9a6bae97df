// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

// allocators adds up memory by the function that is responsible for it.
type allocators struct {
	program             *program
	library, dependency *regexp.Regexp
	calls               map[uint64][]call // by return address
	byName              map[string]*allocator
}

func newAllocators(p *program) *allocators {
	return &allocators{
		program: p, calls: map[uint64][]call{}, byName: map[string]*allocator{},
		library:    regexp.MustCompile(stacktrace.GoLibrary),
		dependency: regexp.MustCompile(stacktrace.GoModule + "|" + stacktrace.GoVendored),
	}
}

// call is a line of a function. inside is the dependency that it has called, or "".
type call struct {
	*allocator
	line   int
	inside string
}

// allocator is a function with the bytes of its buckets, or with its goroutines.
type allocator struct {
	stacktrace.HeapFunction
	inLibrary bool
	// module is the dependency to which the function belongs, or "".
	module            string
	published, recent counts
	// largest is the size of the site to which Line and Dependency belong.
	largest float64
}

// noteSite lets the function show this call, if no other one has had more bytes.
func (c call) noteSite(bytes float64) {
	if bytes > c.largest || c.Line == 0 {
		c.largest = bytes
		c.Line = c.line
		c.Dependency = c.inside
	}
}

// owner returns the innermost function of the program in a stack of return addresses. If there is
// none, or main only starts a dependency, it returns the innermost function of a dependency.
// Otherwise, it returns the outermost function, which shows the purpose of the goroutine.
func (all *allocators) owner(stack []uint64) call {
	var found call
	var inside string
	for _, pc := range stack {
		for _, c := range all.at(pc) {
			generated := c.Function == "runtime.goexit" || strings.Contains(c.Function, ".gowrap")
			own := !c.inLibrary && c.module == ""
			switch {
			case generated:
			case inside == "" && !own:
				found = c
				inside = c.module
			case inside != "" && c.Function == "main.main":
				return found
			case own:
				c.inside = inside
				return c
			}
		}
	}
	if found.allocator == nil {
		return all.at(0)[0]
	}
	return found
}

// at returns the calls with a return address, innermost first. There is at least one.
func (all *allocators) at(pc uint64) []call {
	if calls, known := all.calls[pc]; known {
		return calls
	}
	frames := all.program.lookup(pc - 1 - all.program.bias)
	if len(frames) == 0 {
		frames = []stacktrace.Frame{{Function: "runtime.unknown"}}
	}
	for _, f := range frames {
		name := safetext.Line(f.Function, stacktrace.MaxText)
		if all.byName[name] == nil {
			a := &allocator{inLibrary: all.library.MatchString(name)}
			a.Function = name
			a.File = safetext.Tail(f.File, stacktrace.MaxText)
			if match := all.dependency.FindStringSubmatch(a.File); match != nil && !a.inLibrary {
				a.module = cmp.Or(match[1:]...)
			}
			all.byName[name] = a
		}
		all.calls[pc] = append(all.calls[pc], call{allocator: all.byName[name], line: f.Line})
	}
	return all.calls[pc]
}

// full reports whether the calls or the functions have reached a limit.
func (all *allocators) full() bool {
	return max(len(all.calls), len(all.byName)) > maxCalls || all.program.file.Budget < 0
}

// largest returns the functions with the most bytes, and the sum for all functions.
func (all *allocators) largest(bytes func(*allocator) int64) (functions []stacktrace.HeapFunction, sum int64) {
	for _, name := range slices.Sorted(maps.Keys(all.byName)) {
		f := all.byName[name].HeapFunction
		if f.Bytes = bytes(all.byName[name]); f.Bytes > 0 {
			sum += f.Bytes
			functions = append(functions, f)
		}
	}
	slices.SortStableFunc(functions, func(a, b stacktrace.HeapFunction) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return functions[:min(len(functions), maxHeapFunctions)], sum
}
