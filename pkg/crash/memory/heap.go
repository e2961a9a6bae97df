// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"cmp"
	"fmt"
	"path"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/words"
)

const noProfile = "This Go program records no heap profile. To see which functions hold its memory, " +
	`add import _ "net/http/pprof" (it needs no port), and keep runtime.MemProfileRate above 0.`

// collector is a runtime whose heap grows with garbage, and the setting that limits the heap.
type collector struct{ name, setting string }

// collectors lacks Python, which frees most objects as soon as they are unused.
var collectors = map[stacktrace.Language]collector{
	stacktrace.Go:         {"Go", "GOMEMLIMIT"},
	stacktrace.Java:       {"Java", "-Xmx or -XX:MaxRAMPercentage"},
	stacktrace.JavaScript: {"Node.js", "--max-old-space-size"},
}

// heap is a reading of a process. It is empty if there was none.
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
	return heap{*p, language, collectors[language]}
}

func (h *heap) age() time.Duration { return time.Duration(h.MillisecondsBeforeExit) * time.Millisecond }

// Holder is a function of Go or a variable of Python that holds memory.
type Holder struct {
	Bytes int64
	// Name is short, and Text also has the source line or the type. The process controls both.
	Name, Text string
}

// holders returns the holders, largest first.
func (h *heap) holders() (all []Holder) {
	if h.Python == nil {
		for _, f := range h.Functions {
			call := []v1alpha1.CrashFrame{{Function: f.Function, File: f.File, Line: f.Line}}
			all = append(all, Holder{f.Bytes, path.Base(f.Function), crash.FormatCalls(call, 1)})
		}
		return all
	}
	for _, v := range h.Python.Variables {
		kind := v.Type
		if v.Entries > 0 {
			kind += fmt.Sprintf(" of %s x %s", words.Number(v.Entries), cmp.Or(v.EntryType, "object"))
		}
		all = append(all, Holder{v.Bytes, v.Name, v.Name + " (" + kind + ")"})
	}
	return all
}

// explains reports whether the first holder has much of the top bytes of a container.
func (h *heap) explains(top int64) bool {
	all := h.holders()
	if len(all) == 0 {
		return false
	}
	if p := h.Python; p != nil { // the process can be one of many workers with the same leak
		return all[0].Bytes >= p.ProcessBytes/5 && p.ProcessBytes >= top/10
	}
	// A profile far above the limit counts memory that the program has never touched.
	return all[0].Bytes >= top/4 && h.Bytes <= top/2*3
}

// largest describes the first holder, which must exist, in a container with a limit.
func (h *heap) largest(limit int64) string {
	first := h.holders()[0]
	if h.Python != nil {
		return share(first.Bytes, h.Python.ProcessBytes) + " in " + first.Text
	}
	return share(first.Bytes, limit) + " in " + first.Name
}

// describeHeap adds the holders of Go or Python, or why there are none. when is the time of the
// reading, such as "after the stacks".
func (e *Explanation) describeHeap(h heap, when string) {
	e.Holders = h.holders()
	switch p := h.Python; {
	case h.Disabled:
		e.add(noProfile)
	case h.language == stacktrace.Go:
		e.add("The heap profile of Go, read %s, has about %s in use.", when, MiB(h.Bytes))
	case p != nil:
		e.add("The largest Python process, read %s, used %s.", when, MiB(p.ProcessBytes))
		switch {
		case p.Incomplete && len(e.Holders) == 0:
			e.add("No variable was found that holds much of it, but the search stopped at its limit.")
		case p.Incomplete:
			e.add("The search stopped at its limit, so variables can be missing or larger.")
		case len(e.Holders) == 0:
			e.add("No variable was found that holds much of it. " +
				"It can be in many small variables, in garbage, or in a library written in C.")
		}
	}
}
