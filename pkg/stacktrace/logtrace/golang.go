// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// The format is that of runtime/traceback.go and runtime/panic.go.
var (
	goSignal    = newPattern("SIG", `^(SIG[A-Z]{3,6}): [a-z -]+$`)
	goGoroutine = newPattern("goroutine ", `^goroutine (\d+) .*\[.*\]:$`)
	goCall      = newPattern("(", `^(\S+)\([\da-fx{}, ?._]*\)$`)
	goPlace     = newPattern("\t", `^\t(\S+\.(?:go|s)):(\d+)`)
)

// goErrors are the messages of the runtime, and the texts that replace them. Other messages belong
// to the program, and can contain secrets.
var goErrors = [][2]string{
	{"nil pointer dereference", "nil pointer"},
	{"index out of range", "index out of range"},
	{"slice bounds out of range", "slice bounds out of range"},
	{"assignment to entry in nil map", "write to a nil map"},
	{"integer divide by zero", "division by zero"},
	{"interface conversion", "failed type assertion"},
	{"close of closed channel", "close of a closed channel"},
	{"close of nil channel", "close of a nil channel"},
	{"send on closed channel", "send on a closed channel"},
	{"concurrent map", "concurrent use of a map"},
	{"stack overflow", "stack overflow"},
	{"all goroutines are asleep", "all goroutines wait"},
	{"out of memory", "out of memory"},
	{"nlock of unlocked", "unlock of an unlocked mutex"},
	{"negative WaitGroup counter", "negative counter of a WaitGroup"},
}

// goTrace reads the stack of the goroutine that failed, which is the first one.
type goTrace struct {
	err    string
	frames stack
	// only is the number of the goroutine to read, if it is not the first one.
	only string
	// reading is true within that goroutine, and done after it.
	reading, done bool
	// function waits for the line with its file.
	function string
}

func beginGo(line string) parser {
	if message, ok := strings.CutPrefix(line, "panic: "); ok {
		return &goTrace{err: goError("Go panic", message)}
	}
	if line == "fatal error: fault" { // SIGSEGV or SIGBUS at an address that is not near nil
		return &goTrace{err: "fatal error of Go: invalid memory access"}
	}
	if message, ok := strings.CutPrefix(line, "fatal error: "); ok {
		return &goTrace{err: goError("fatal error of Go", message)}
	}
	m := goSignal.find(line)
	switch {
	case m == nil:
		return nil
	case m[1] == "SIGQUIT": // any goroutine can receive it
		return &goTrace{err: m[1], only: "1"}
	}
	return &goTrace{err: m[1]}
}

func goError(kind, message string) string {
	for _, e := range goErrors {
		if strings.Contains(message, e[0]) {
			return kind + ": " + e[1]
		}
	}
	return kind
}

func (g *goTrace) read(line string) bool {
	if g.done {
		return false
	}
	if m := goGoroutine.find(line); m != nil {
		g.done = len(g.frames) > 0
		g.reading = m[1] != "0" && (g.only == "" || g.only == m[1]) // 0 is the stack of the scheduler
		return true
	}
	if !g.reading {
		return strings.HasPrefix(line, "\t") // the stack of the runtime, or of another goroutine
	}
	if strings.HasPrefix(line, "created by ") {
		g.done = true
		return true
	}
	if m := goCall.find(line); m != nil {
		g.function = m[1]
		return true
	}
	m := goPlace.find(line)
	if m == nil || g.function == "" {
		return false
	}
	if g.function == "panic" { // the calls before it were deferred, and raised later panics
		g.function = "runtime.gopanic"
		g.frames = nil
	}
	g.frames.add(frame(g.function, m[1], m[2]))
	g.function = ""
	g.done = g.frames[0].Function == "runtime/debug.Stack"
	return true
}

// A program that has recovered from a panic can print the same lines with runtime/debug.Stack.
func (g *goTrace) result() (Trace, bool) {
	return Trace{Language: stacktrace.Go, Error: g.err, Frames: g.frames}, len(g.frames) > 0 && g.frames[0].Function != "runtime/debug.Stack"
}
