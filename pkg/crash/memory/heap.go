// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/words"
)

const noProfile = "This Go program records no heap profile. To see which functions hold its memory, " +
	`add import _ "net/http/pprof" (it needs no port), and keep runtime.MemProfileRate above 0.`

// collector is a runtime that keeps garbage in its heap. setting is the format of the option that
// limits its heap to a number of MiB, exactly as it must be typed.
type collector struct{ name, setting string }

// collectors lacks Python, which frees most objects as soon as they are unused.
var collectors = map[stacktrace.Language]collector{
	stacktrace.Go:         {"Go", "GOMEMLIMIT=%dMiB"},
	stacktrace.Java:       {"Java", "-Xmx%dm"},
	stacktrace.JavaScript: {"Node.js", "--max-old-space-size=%d"},
}

// limitTo returns the setting for a heap limit in bytes.
func (c collector) limitTo(bytes int64) string { return fmt.Sprintf(c.setting, max(bytes>>20, 1)) }

// heap is a reading of a process. It is empty if there was none. language is "" if it is unknown.
type heap struct {
	v1alpha1.HeapProfile
	language  stacktrace.Language
	collector collector
}

func newHeap(p *v1alpha1.HeapProfile) heap {
	if p == nil {
		return heap{}
	}
	language := cmp.Or(stacktrace.Language(p.Language), stacktrace.Go) // release 5eb836a2 reads only Go
	if language == v1alpha1.OtherLanguage {
		language = ""
	}
	h := heap{*p, language, collectors[language]}
	if p.Python != nil { // release 0.2.0 has the size only there
		h.ProcessBytes = p.Python.ProcessBytes
	}
	return h
}

// hasHardLimit reports whether the runtime ends the program when its heap is full.
func (h *heap) hasHardLimit() bool { return h.collector.name != "" && h.language != stacktrace.Go }

func (h *heap) age() time.Duration { return time.Duration(h.MillisecondsBeforeExit) * time.Millisecond }

// allProcesses returns the memory of the process and of the other ones in its container.
func (h *heap) allProcesses() int64 { return h.ProcessBytes + h.OtherProcessBytes }

// others describes the other processes, as in "3 other processes used about 170 MiB".
func (h *heap) others() string {
	switch h.OtherProcesses {
	case 0:
		return "no other process ran"
	case 1:
		return "1 other process used about " + MiB(h.OtherProcessBytes)
	}
	return fmt.Sprintf("%d other processes used about %s", h.OtherProcesses, MiB(h.OtherProcessBytes))
}

// Holder is a function of Go, its goroutines, or a variable of Python that holds memory.
type Holder struct {
	Bytes int64
	// Name is short, and Text also has the source line or the type. The process controls both.
	Name, Text string
	// dependency is the module of Go that has allocated the memory, or "". goroutines is their
	// number, if Bytes are their stacks.
	dependency string
	goroutines int64
}

// holders returns the holders, largest first.
func (h *heap) holders() (all []Holder) {
	if h.Python == nil {
		for _, f := range slices.Concat(h.Functions, h.Goroutines) {
			call := []v1alpha1.CrashFrame{{Function: f.Function, File: f.File, Line: f.Line, Dependency: f.Dependency}}
			text := text.Calls(call, 1)
			if f.Count > 0 {
				text = "stacks of about " + words.Count(f.Count, "goroutine") + " that wait in " + text
			}
			all = append(all, Holder{f.Bytes, path.Base(f.Function), text, f.Dependency, f.Count})
		}
		slices.SortStableFunc(all, func(a, b Holder) int { return cmp.Compare(b.Bytes, a.Bytes) })
		return all
	}
	for _, v := range h.Python.Variables {
		kind := v.Type
		if v.Entries > 0 {
			kind += fmt.Sprintf(" of %s x %s", words.Number(v.Entries), cmp.Or(v.EntryType, "object"))
		}
		all = append(all, Holder{Bytes: v.Bytes, Name: v.Name, Text: v.Name + " (" + kind + ")"})
	}
	return all
}

// stackBytes returns the size of the stacks of the goroutines that wait.
func (h *heap) stackBytes() (sum int64) {
	for _, f := range h.Goroutines {
		sum += f.Bytes
	}
	return sum
}

// running returns the innermost functions of the only busy thread, as in "load > parse", or "".
func (h *heap) running() string {
	if len(h.Threads) != 1 {
		return ""
	}
	var names []string
	for _, f := range h.Threads[0].Frames {
		if f.Function != "<module>" && len(names) < 2 {
			names = slices.Insert(names, 0, f.Function)
		}
	}
	return strings.Join(names, " > ")
}

// describeHeap adds the holders of Go or Python, or why there are none. when is the time of the
// reading, such as "after the stacks".
func (e *Explanation) describeHeap(h heap, when string) {
	e.Holders = h.holders()
	switch p := h.Python; {
	case h.UnsupportedRuntime != "":
		e.add("The node does not support %s, so it cannot show what holds the memory.", h.UnsupportedRuntime)
	case h.Disabled:
		e.add(noProfile)
	case h.language == stacktrace.Go:
		e.add("The heap profile of Go, read %s, has about %s in use.", when, MiB(h.Bytes))
	case p != nil:
		e.add("The largest Python process, read %s, used %s.", when, MiB(p.ProcessBytes))
		rest := p.ProcessBytes
		for _, holder := range e.Holders {
			rest -= holder.Bytes
		}
		if len(e.Holders) > 0 {
			e.add("The variables below leave %s of that unexplained.", MiB(max(rest, 0)))
		}
		switch {
		case p.Incomplete && len(e.Holders) == 0:
			e.add("No variable was found that holds much of it, but the search stopped at its limit.")
		case p.Incomplete:
			e.add("The search stopped at its limit, so variables can be missing or larger.")
		case len(e.Holders) == 0:
			e.add("No variable was found that holds much of it. " +
				"It can be in many small variables, in garbage, or in a library written in C.")
		}
	case h.language == stacktrace.Python && len(h.Threads) == 0: // with threads, the version is supported
		e.add("The node cannot read this version of Python, or the process ended before the node had read it.")
	}
}

// describeThreads adds the functions that ran at the time of a reading.
func (e *Explanation) describeThreads(h heap, when string) {
	for _, t := range h.Threads {
		var calls []string
		for i := range t.Frames {
			calls = append(calls, text.Calls(t.Frames[i:], 1))
		}
		e.add("A thread was in %s, %s.", strings.Join(calls, ", reached through "), when)
	}
}
