// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"cmp"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// Node.js prints the place of the throw statement, the error as util.inspect does, and its own
// version; see ReportFatalException in src/node_errors.cc.
var (
	nodePlace = newPattern(":", `^((?:file://)?/[^\s:?=]*|`+directories+`[^\s:?=]+\.\w*[jt]s|node:[\w/-]+|\[[\w-]+\]|<\w+>):(\d+)$`)
	nodeError = newPattern("", `^(?:Uncaught |\[|<ref \*\d+> )?(?:((?:[A-Z]\w*)?(?:Error|Exception))(?: \[\w+\])?|([A-Z]\w*) \[\w*Error\])(?:: |:?$)`)
	nodeCall  = newPattern("    at ", `^( +)at (?:async )?(?:(?:new )?([^\s(]+)(?: \[as \S+\])? \()?([^\s()]+):(\d+):\d+\)?(?: \{|,)?$`)
	// nodeCalls also match getters, setters, evaluated code, and paths with spaces or parentheses.
	nodeCalls = []pattern{
		nodeCall,
		newPattern("    at ", `^( +)at (?:async )?(?:new )?((?:(?:\S+\.)?[gs]et )?[^\s(]+)(?: \[as [^\]]+\])? `+
			`\((?:eval at .*, )?([^\s()]+|`+nodePath+`):(\d+):\d+\)(?: \{|,)?$`),
		newPattern("    at ", `^( +)at (?:async )?()(`+nodePath+`):(\d+):\d+(?: \{|,)?$`),
	}
	// nodeBuiltin matches the functions of V8, such as Array.map. Their callers have the bugs.
	nodeBuiltin = newPattern("    at ", `\((?:<anonymous>|native|index \d+)\)(?: \{|,)?$`)
	nodeAnyCall = newPattern("    at ", `^( +)at (?:\S+(?: \{)?$|.*(?: \(|/|:\d+:\d))`) // not a sentence
)

const nodePath = `(?:/|[a-z-]+://)[^?]*\.(?:\w*[jt]sx?|vue|svelte|astro|coffee)(?:\?\S*)?`

type nodeTrace struct {
	// thrown is the place of the throw statement, if it is known.
	thrown stack
	err    string
	frames stack
	// indent is that of the frames of err.
	indent string
	// cause is the type of the error that err wraps, until its first frame.
	cause string
	fatal bool
	// code and syscall are properties of err. Their lines have the indent of the frames, less two.
	code, syscall string
	// ended is true after the last frame of err.
	ended bool
}

func beginNode(line string) parser {
	if m := nodePlace.find(line); m != nil {
		return &nodeTrace{thrown: stack{nodeFrame("", m[1], m[2])}, indent: "    "}
	}
	if err := nodeErrorOf(line); err != "" {
		return &nodeTrace{err: err, indent: "    "}
	}
	return nil
}

// nodeFrame is like frame, for a script that can have the URL of a file as its name.
func nodeFrame(function, script, line string) stacktrace.Frame {
	f := frame(function, script, line)
	f.File = strings.TrimPrefix(f.File, "file://")
	return f
}

// nodeCallOf returns the frame of a line and its indent, which is empty for other lines.
func nodeCallOf(line string) (f stacktrace.Frame, indent string) {
	call := nodeAnyCall.find(line)
	if call == nil {
		return f, ""
	}
	for _, p := range nodeCalls {
		if m := p.find(line); m != nil {
			return nodeFrame(cmp.Or(m[2], "<anonymous>"), m[3], m[4]), m[1]
		}
	}
	if nodeBuiltin.find(line) != nil {
		return f, ""
	}
	return f, call[1]
}

func nodeErrorOf(line string) string {
	if strings.Contains(line, "Error") || strings.Contains(line, "Exception") {
		if m := nodeError.find(line); m != nil {
			return m[1] + m[2]
		}
	}
	return ""
}

func (n *nodeTrace) read(line string) bool {
	if n.fatal {
		return false
	}
	if f, indent := nodeCallOf(line); indent != "" {
		if n.cause != "" {
			*n = nodeTrace{err: n.cause, indent: indent}
		}
		if indent == n.indent && !n.ended {
			n.frames.add(f)
		}
		return true
	}
	n.readProperty(line)
	if wrapped, ok := strings.CutPrefix(strings.TrimLeft(line, " "), "[cause]: "); ok {
		n.cause = nodeErrorOf(wrapped)
		return true
	}
	switch err := nodeErrorOf(line); {
	case strings.HasPrefix(line, "Node.js v"):
		n.fatal = true
	case err != "" && !n.frames.known(): // a second one is a line of the message
		n.err = cmp.Or(n.err, err)
	case strings.HasPrefix(line, "Emitted '") || strings.HasPrefix(line, "Thrown at:"):
		n.ended = true
	default:
		return len(n.frames) > 0 && strings.HasPrefix(line, "  ") // the properties of the error
	}
	return true
}

// The place of the throw statement is all that is known about a thrown string or a syntax error.
// The calls of a syntax error have only loaded its file.
func (n *nodeTrace) result() (Trace, bool) {
	own := func(f stacktrace.Frame) bool { return f.File != "" && !strings.HasPrefix(f.File, "node:") }
	frames := n.frames
	inFile := len(n.thrown) > 0 && strings.HasPrefix(n.thrown[0].File, "/") // unlike a text of JSON.parse
	inLoader := len(frames) > 0 && strings.HasPrefix(frames[0].File, "node:internal/")
	unparsed := n.err == "SyntaxError" && inFile && inLoader
	if n.fatal && (unparsed || !slices.ContainsFunc(frames, own)) && slices.ContainsFunc(n.thrown, own) {
		frames = slices.Clone(n.thrown)
		frames.add(n.frames...)
	}
	return Trace{Language: stacktrace.JavaScript, Error: n.errorType(), Frames: frames}, n.fatal
}
