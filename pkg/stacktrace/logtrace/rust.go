// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"example.io/coredump/pkg/stacktrace"
)

// The format is that of default_hook in library/std/src/panicking.rs. Before Rust 1.73, the message
// precedes the place. The calls follow only with RUST_BACKTRACE. Their numbers fill four columns;
// see print.rs of the crate backtrace.
var (
	rustBegin = newPattern(" panicked at ", `^thread '(.*?)'(?: \(\d+\))? panicked at (?:'.*', )?((?:[\w.-]*`+directories+`)?\S+\.rs):(\d+):\d+:?$`)
	rustCall  = newPattern(": ", `^( [ \d]{2}\d): +(0x[\da-f]+ - )?([A-Za-z_<{].*?)(?:::h[\da-f]{16})?$`)
	rustPlace = newPattern(" at ", `^ {13,}at ((?:\.?`+directories+`)?\S+?):(\d+)(?::\d+)?$`)
	// rustCrate matches the hash after the name of a crate, which differs between builds.
	rustCrate = regexp.MustCompile(`\[[\da-f]{8,16}\]`)
)

// rustTrace reads a series of panics. Only one of the main thread ends the program.
type rustTrace struct {
	// frames belong to the last panic, and earlier to the one before.
	frames, earlier stack
	// backtrace is true within the list of calls.
	backtrace   bool
	fatal, done bool
	// next is the lowest number that the next call can have.
	next int
	// full is true if the calls have addresses, and needsPlace if the last one has no file yet.
	full, needsPlace bool
}

func beginRust(line string) parser {
	if rustBegin.find(line) == nil {
		return nil
	}
	r := &rustTrace{}
	r.read(line)
	return r
}

func (r *rustTrace) read(line string) bool {
	if m := rustBegin.find(line); m != nil {
		if r.done = r.fatal; !r.done {
			*r = rustTrace{frames: stack{frame("", m[2], m[3])}, earlier: r.frames, fatal: m[1] == "main"}
		}
		return !r.done
	}
	switch {
	case r.done:
		return false
	case r.backtrace:
		return r.readCall(line)
	case line == "stack backtrace:":
		r.backtrace = true
	case r.fatal && r.earlier != nil && (strings.HasSuffix(line, ": Any { .. }") || strings.Contains(line, ": JoinError::Panic(")):
		r.frames = r.earlier // the main thread has only joined the thread with the bug
		r.done = true
	default:
		return false
	}
	return true
}

// readCall reads a line of a backtrace. The program continues during and after it, so the log can
// have any other lines. Only the short format has a line that marks its end.
func (r *rustTrace) readCall(line string) bool {
	if m := rustPlace.find(line); m != nil && r.needsPlace {
		last := &r.frames[len(r.frames)-1]
		*last = frame(last.Function, m[1], m[2])
		r.needsPlace = false
		return true
	}
	m := rustCall.find(line)
	if m == nil {
		r.done = strings.HasPrefix(line, "note: Some details are omitted")
		return false
	}
	number, _ := strconv.Atoi(strings.TrimSpace(m[1]))
	if number < r.next { // another list, such as the messages of an error of the crate anyhow
		r.done = true
		return false
	}
	r.needsPlace = false
	hasAddress := m[2] != ""
	function := rustCrate.ReplaceAllString(m[3], "")
	otherFormat := r.next > 0 && hasAddress != r.full
	readable := isRustSymbol(function)
	otherList := !readable && number != r.next
	if otherFormat || otherList {
		return false
	}
	if !readable {
		function = ""
	}
	if r.next == 0 { // the calls replace the place of the panic
		r.frames = nil
	}
	r.next = number + 1
	r.full = hasAddress
	r.needsPlace = readable
	r.frames.add(frame(function, "", ""))
	return true
}

// isRustSymbol reports whether a text can be the name of a function. Rust writes a name in pieces,
// so a line of another thread can replace its end. Only the types in angle brackets can contain
// spaces and most punctuation.
func isRustSymbol(text string) bool {
	depth := 0
	for _, c := range strings.ReplaceAll(text, "->", " ") {
		switch {
		case c == '<':
			depth++
		case c == '>' && depth > 0:
			depth--
		case depth == 0 && !unicode.In(c, unicode.Letter, unicode.Digit) && !strings.ContainsRune("_:{}#.$", c):
			return false
		}
	}
	return depth == 0
}

func (r *rustTrace) result() (Trace, bool) {
	return Trace{Language: stacktrace.Rust, Error: "Rust panic", Frames: r.frames}, r.fatal
}
