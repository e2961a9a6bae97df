// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"slices"
	"strconv"
	"strings"

	"example.io/coredump/pkg/corefile"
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
	{"all goroutines are asleep", goDeadlock},
	{"out of memory", "out of memory"},
	{"nlock of unlocked", "unlock of an unlocked mutex"},
	{"negative WaitGroup counter", "negative counter of a WaitGroup"},
}

func goError(kind, message string) string {
	for _, e := range goErrors {
		if strings.Contains(message, e[0]) {
			return kind + ": " + e[1]
		}
	}
	return kind
}

// goActive are the states of a goroutine that can fail.
var goActive = []string{"running", "runnable", "syscall", "copystack"}

// readCode reads the si_code of a signal, which the runtime prints as an unsigned number. A signal
// that was sent interrupts any goroutine, unless a C function has raised it, as abort(3) does.
func (g *goTrace) readCode(thread, number string) {
	unsigned, _ := strconv.ParseUint(number, 10, 64)
	code := int32(unsigned)
	g.thread = thread
	switch {
	case g.err == "SIGQUIT":
		g.blameless = true
	case code == corefile.SITkill && g.err == "SIGABRT":
	case code == corefile.SITkill:
		g.err += " sent by tkill"
	case code <= 0:
		g.err += " sent by kill"
		g.blameless = true
	}
	g.done = g.blameless
}

// canFail reports whether a goroutine can have caused the error. Its details can name its thread.
func (g *goTrace) canFail(details, state string) bool {
	if strings.Contains(details, " m=") && !strings.Contains(details, g.thread) {
		return false
	}
	return slices.Contains(goActive, state) || strings.HasSuffix(g.err, goDeadlock)
}
