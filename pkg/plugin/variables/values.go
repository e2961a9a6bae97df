// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package variables finds what the crashes of a program have in common. Script reads the variables
// of one crash in gdb, ParseValues checks its output, and Rank returns the values that all crashes
// have, but few healthy calls of the same functions.
package variables

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

// Script is a Python script for gdb. It reads the variables of the crashed process, and prints
// them for ParseValues.
//
//go:embed read.py
var Script string

// Supports reports whether Script can read the variables of functions in a language, which is "" if
// it is unknown.
func Supports(l stacktrace.Language) bool { return l.IsNative() }

// MaxOutput limits the output of gdb for one crash in bytes.
const MaxOutput = 16 << 20

const (
	maxCalls = 64 // as in Script
	maxText  = 256
)

// marker begins the line of the output with the variables.
const marker = "\ncompare: "

// ErrNoVariables reports that the crashed function has no debug information.
var ErrNoVariables = errors.New("no debug information for the crashed function")

// Values contains the variables of a crashed process.
type Values struct {
	// Frames are the crashed function of the program and its callers, innermost first.
	Frames []Call `json:"frames"`
	// Calls are those of the same functions in other threads.
	Calls []Call `json:"calls"`
}

// Call is a call of a function with the values of its variables and their fields, by expressions
// such as order->customer.
type Call struct {
	// Thread is the number of the thread in gdb. It is 0 for the crashed thread.
	Thread    int               `json:"thread,omitempty"`
	Function  string            `json:"function"`
	File      string            `json:"file,omitempty"`
	Line      int               `json:"line"` // of the current statement
	Arguments map[string]string `json:"arguments"`
	// Locals are the local variables. Calls in other threads contain them only if they are at the
	// same place in the function as the crashed thread.
	Locals map[string]string `json:"locals,omitempty"`
}

// ParseValues returns the values that Script has printed. The crashed process controls the texts,
// so the result contains only printable ASCII.
func ParseValues(output []byte) (*Values, error) {
	_, after, ok := bytes.CutLast(output, []byte(marker))
	if !ok {
		return nil, errors.New("gdb did not print the variables")
	}
	line, _, _ := bytes.Cut(after, []byte("\n"))
	var c Values
	if err := json.Unmarshal(line, &c); err != nil {
		return nil, fmt.Errorf("parse the output of gdb: %w", err)
	}
	if len(c.Frames) == 0 {
		return nil, ErrNoVariables
	}
	if len(c.Frames) > maxCalls || len(c.Calls) > maxCalls {
		return nil, fmt.Errorf("parse the output of gdb: more than %d calls", maxCalls)
	}
	for _, calls := range [][]Call{c.Frames, c.Calls} {
		for i := range calls {
			calls[i].clean()
		}
	}
	return &c, nil
}

// Threads returns the number of threads with healthy calls.
func (c *Values) Threads() int {
	threads := map[int]bool{}
	for _, call := range c.Calls {
		threads[call.Thread] = true
	}
	return len(threads)
}

func (c *Call) clean() {
	c.Function = safetext.Line(c.Function, maxText)
	c.File = safetext.Line(c.File, maxText)
	for _, values := range []*map[string]string{&c.Arguments, &c.Locals} {
		cleaned := make(map[string]string, len(*values))
		for name, value := range *values {
			cleaned[safetext.Line(name, maxText)] = safetext.Line(value, maxText)
		}
		*values = cleaned
	}
}
