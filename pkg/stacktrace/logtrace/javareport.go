// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// JavaSignal begins the error of a JVM that has received a fatal signal. The signal follows.
const JavaSignal = "fatal error of Java: "

// HotSpot prints the beginning of its file hs_err before it aborts; see VMError::report in
// vmError.cpp, and frame::print_on_error for the kinds of frames. A report without a signal is not
// a trace, because it also follows the error of -XX:+CrashOnOutOfMemoryError.
const (
	javaReportBegin = "# A fatal error has been detected by the Java Runtime Environment:"
	javaReportFrame = "# Problematic frame:"
)

var (
	javaReportSignal = newPattern(" at pc=", `^#  (SIG[A-Z]{3,6}) \(0x[\da-f]+\) at pc=0x[\da-f]+( \(sent by kill\))?, pid=`)
	// javaReportFunction matches a native function, a method, or a stub, without its parameters.
	javaReportFunction = newPattern("# ", `^# (?:`+
		`[CV]  \[\S+\+0x[\da-f]+\]  (?:\(anonymous namespace\)::)?([\w:~<>,*&. ]+?)(?:\(.*)?\+0x[\da-f]+$|`+
		`[Jj] (?:\d+%? )?(?:[cC][12]|jvmci)? ?([\w$.<>]+)\(|`+
		`v  ~([\w:]+))`)
)

type javaReport struct {
	signal string
	// sent is true if a process has sent the signal, which then interrupts any function.
	sent   bool
	frames stack
	// atFrame is true after javaReportFrame, and done after the frame.
	atFrame, done bool
}

func beginJavaReport(line string) parser {
	if line != javaReportBegin {
		return nil
	}
	return &javaReport{}
}

func (j *javaReport) read(line string) bool {
	if j.done || line == javaReportBegin || !strings.HasPrefix(line, "#") {
		return false
	}
	if j.atFrame {
		if m := javaReportFunction.find(line); m != nil && !j.sent {
			j.frames.add(stacktrace.Frame{Function: m[1] + m[2] + m[3]})
		}
		j.done = true
	} else if m := javaReportSignal.find(line); m != nil && j.signal == "" {
		j.signal = m[1]
		j.sent = m[2] != ""
	}
	j.atFrame = line == javaReportFrame
	return true
}

func (j *javaReport) result() (Trace, bool) {
	t := Trace{Language: stacktrace.Java, Error: JavaSignal + j.signal, Frames: j.frames}
	if j.sent {
		t.Error += " sent by kill"
	}
	return t, j.signal != ""
}
