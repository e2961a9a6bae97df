// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"strconv"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// className matches the name of a class of Java or .NET. One without a package must show in its
// name that it is an error, because a line can also continue with other output.
const className = `((?:[A-Za-z_][\w$]*\.)+[A-Z][\w$+]*|[A-Z][\w$+]*(?:Exception|Error))`

// logged matches the first line of an error of Java or .NET that the program prints itself.
var logged = newPattern(".", `^`+className+`(?::|$)`)

// The format is that of Throwable.printStackTrace. The end of other threads than main does not end
// the program.
var (
	javaMain    = newPattern(`Exception in thread "main" `, `Exception in thread "main" `+className+`(?::|$)`)
	javaCause   = newPattern("Caused by: ", `^Caused by: `+className+`(?::|$)`)
	javaCall    = newPattern("\tat ", `^\tat (?:[\w.@-]*/){0,2}([^\s(]+)\((?:([\pL\pM\pN_$ -]+\.\w+)(?::(\d+))?|[\w :]+)\)`)
	javaAnyCall = newPattern("\tat ", `^\tat [^\s(:\d][^\s(:]*[.(]`)                      // a class, unlike a word of a message
	javaMore    = newPattern("\t... ", `^\t\.\.\. (\d+) (?:more|common frames omitted)$`) // the latter of Logback
	// javaHeap matches what HotSpot prints with -XX:+ExitOnOutOfMemoryError or
	// -XX:+CrashOnOutOfMemoryError, or if it has no memory to print the trace.
	javaHeap = newPattern("OutOfMemoryError", `^(?:(?:Terminating|Aborting) due to (java\.lang\.OutOfMemoryError):`+
		`|Exception: (java\.lang\.OutOfMemoryError) thrown from the UncaughtExceptionHandler in thread "main")`)
)

// javaInitializer has a cause, but no calls if the main class cannot be initialized.
const javaInitializer = "java.lang.ExceptionInInitializerError"

type javaTrace struct {
	err    string
	frames stack
	// wrapper contains the calls of the error that wraps err.
	wrapper stack
	// ended is true after the last call of err, and done after the last line of the trace.
	ended, done bool
}

func beginJava(line string) parser {
	if m := javaMain.find(line); m != nil {
		return &javaTrace{err: m[1]}
	}
	if m := javaHeap.find(line); m != nil {
		return &javaTrace{err: m[1] + m[2], done: true}
	}
	return nil
}

func (j *javaTrace) read(line string) bool {
	j.done = j.done || strings.Contains(line, "Exception in thread ") || len(j.frames) > 0 && logged.find(line) != nil
	if j.done {
		return false
	}
	afterMessage := j.frames.known() || j.err == javaInitializer
	if m := javaCause.find(line); m != nil && afterMessage {
		*j = javaTrace{err: m[1], wrapper: j.frames}
		return true
	}
	if j.ended {
		return strings.HasPrefix(line, "\t")
	}
	if m := javaCall.find(line); m != nil {
		j.frames.add(frame(m[1], m[2], m[3]))
		return true
	}
	if javaAnyCall.find(line) != nil {
		j.frames.add(stacktrace.Frame{})
		return true
	}
	if m := javaMore.find(line); m != nil { // the outer calls, which the wrapper has too
		common, _ := strconv.Atoi(m[1])
		j.frames.add(j.wrapper[max(len(j.wrapper)-common, 0):]...)
		j.ended = true
		return true
	}
	j.ended = strings.HasPrefix(line, "\tSuppressed: ")
	return j.ended
}

func (j *javaTrace) result() (Trace, bool) {
	return Trace{Language: stacktrace.Java, Error: j.err, Frames: j.frames}, true
}
