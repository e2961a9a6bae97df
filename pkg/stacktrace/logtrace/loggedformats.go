// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import "strings"

// loggedParser reads a trace that need not be fatal.
type loggedParser interface {
	parser
	// soFar returns the error and its calls, without copying them.
	soFar() (string, stack)
}

// loggedFormats describes the traces that programs print themselves. Those of Go, Rust and Ruby are
// missing, because they usually belong to a request or a thread that the program survives.
var loggedFormats = [...]struct {
	// begin returns a parser if a line can be the first one, and the text before the trace.
	begin func(stream int, line string) (p loggedParser, heading string)
	// linked is true if the trace says where it continues, so other lines do not end it.
	linked bool
}{
	{begin: beginLoggedPython, linked: true},
	{begin: beginBox, linked: true},
	{begin: beginLoggedNode},
	{begin: beginClass(func(err string) loggedParser { return &javaTrace{err: err} })},
	{begin: beginClass(func(err string) loggedParser { return &dotNetTrace{err: err} })},
}

var (
	loggedClass = newPattern("E", `^((?:\w+\.)+[\w$]*(?:Exception|Error))(?::|$| \(\w+\):)`)
	// loggedNode also matches after a heading, as in console.error("Failed to start:", err).
	loggedNode = newPattern("Error", `^(|\S.*? )((?:[A-Z]\w*)?Error)(?: \[\w+\])?(?:: |:?$)`)
)

func beginLoggedPython(_ int, line string) (loggedParser, string) {
	heading, ok := strings.CutSuffix(line, pythonBegin)
	if !ok || strings.HasSuffix(heading, "| ") { // a member of a group
		return nil, ""
	}
	heading = strings.TrimSuffix(heading, "  + Exception Group ")
	p := &pythonTrace{next: replaces, fatal: true}
	p.read(line[len(heading):])
	return p, heading
}

func beginLoggedNode(_ int, line string) (loggedParser, string) {
	if m := loggedNode.find(line[:min(len(line), 2*maxPrefix)]); m != nil {
		return &nodeTrace{err: m[2], indent: "    "}, m[1]
	}
	return nil, ""
}

func beginClass(create func(err string) loggedParser) func(int, string) (loggedParser, string) {
	return func(_ int, line string) (loggedParser, string) {
		if m := loggedClass.find(line); m != nil {
			return create(m[1]), ""
		}
		return nil, ""
	}
}

func (p *pythonTrace) soFar() (string, stack) { return p.err, p.frames }
func (n *nodeTrace) soFar() (string, stack)   { return n.err, n.frames }
func (j *javaTrace) soFar() (string, stack)   { return j.err, j.frames }
func (d *dotNetTrace) soFar() (string, stack) { return d.err, d.frames }
