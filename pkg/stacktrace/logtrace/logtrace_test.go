// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Package podcontext tests the logs of real programs.

// find returns the fatal trace of a log. Its lines are too old for a logged one.
func find(log string) *Trace {
	var f Finder
	for line := range strings.SplitSeq(log, "\n") {
		f.Add(1, []byte(line), Window)
	}
	return f.Trace()
}

// jvmReport returns the report of HotSpot about a signal in a frame.
func jvmReport(sender, frame string) string {
	return javaReportBegin + "\n#\n#  SIGSEGV (0xb) at pc=0x00007f12" + sender + ", pid=1, tid=7\n#\n# Problematic frame:\nSECRET\n# " + frame +
		"\n#\n# C  [libother.so+0x1]  other+0x1"
}

// logs contains the error and the functions that each log must give.
var logs = map[string]string{
	"Go panic: index out of range: runtime.gopanic total": "panic: runtime error: index out of range [5]\n\tpanic: SECRET\n\ngoroutine 7 [running]:\n" +
		"deferred()\n\ta.go:1\npanic({0x1?})\n\tpanic.go:2\ntotal(...)\nother(SECRET)\n\ta.go:3\n\ngoroutine 8 [sleep]:\nidle()\n\ta.go:4",
	"fatal error of Go: invalid memory access: page": "fatal error: fault\n\ngoroutine 7 [running]:\npage()\n\ta.go:1",
	"KeyError: load parse <module>": "Traceback (most recent call last):\n  File \"a.py\", line 1, in parse\n  File \"a.py\", line 2, in load\n" +
		"INFO: SECRET\nKeyError: SECRET\n\nThe above exception was the direct cause of the following exception:\n\n" +
		"Traceback (most recent call last):\n  File \"a.py\", line 3, in <module>\n  File \"a.py\", line 4, in parse\nValueError",
	"OSError: fallback <module>": "Traceback (most recent call last):\n  File \"a.py\", line 1, in load\nKeyError: SECRET\n\n" +
		"During handling of the above exception, another exception occurred:\n\n" +
		"Traceback (most recent call last):\n  File \"a.py\", line 3, in <module>\n  File \"a.py\", line 4, in fallback\nOSError: SECRET",
	"TypeError: total": "Error: handled\n    at request (/a.js:1:1)\n/a.js:2\nTypeError: a\nSecretError: b\n    at total (/a.js:2:1)\n\nNode.js v24.1.0",
	"a.Inner: A.total A.main": "Exception in thread \"main\" a.Outer: SECRET\n\tat A.wrap(A.java:1)\n\tat A.main(A.java:2)\n" +
		"Caused by: a.Inner\n\tat A.total(A.java:3)\n\t... 1 more",
	"a.Outer: A.main":                            "Exception in thread \"main\" a.Outer\n\tat A.main(A.java:2)\na.Logged: in a hook\n\tat A.stop(A.java:4)\nCaused by: a.Other",
	"fatal error of Java: SIGSEGV: total":        jvmReport("", "C  [libshop.so+0x1117]  total+0x7"),
	"fatal error of Java: SIGSEGV: shop::total":  jvmReport("", "C  [libshop.so+0x1117]  (anonymous namespace)::shop::total(int)+0x7"),
	"fatal error of Java: SIGSEGV: a.A.total":    jvmReport("", "J 812% c2 a.A.total([I)I shop@1 (31 bytes) @ 0x00007f12 [0x00007f10+0x2]"),
	"fatal error of Java: SIGSEGV: a.A$B.<init>": jvmReport("", "j  a.A$B.<init>()V+12"),
	"fatal error of Java: SIGSEGV: Stub::copy":   jvmReport("", "v  ~Stub::copy 0x00007f12"),
	"fatal error of Java: SIGSEGV:":              jvmReport("", "C  [libshop.so+0x1117]  token=SECRET"),
	"fatal error of Java: SIGSEGV sent by kill:": jvmReport(" (sent by kill)", "C  [libc.so.6+0x1117]  poll+0x7"),
	"Rust panic: shop::total": "thread 'main' panicked at a.rs:1:2:\nSECRET\nstack backtrace:\n" +
		"   0: 0x1 - shop[0123456789abcdef]::total\n      at ./a.rs:1:2",
	"System.Inner: A.Total":  "Unhandled exception. System.Outer: SECRET\n ---> System.Inner: SECRET\n   at A.Total[T](T a) in /A.cs:line 4",
	"KeyError: total <main>": "a.rb:1:in 'total': SECRET (KeyError)\n\tfrom a.rb:2:in '<main>'",
	"invalid memory access: [] total <main>": "a.rb:4: [BUG] Segmentation fault at 0x0000000000000008\nruby 4.0.6 SECRET\n\n" +
		strings.Repeat("c:0003 p:0020 s:0010 e:000009 METHOD a.rb:4\n", 2*maxGap) + "\n-- Ruby level backtrace information ------\n" +
		"a.rb:7:in '<main>'\na.rb:4:in 'total'\na.rb:4:in '[]'\n\n-- Threading information ------\nb.rb:1:in 'other'",
}

func TestTraceHasTheInnermostErrorAndNoMessage(t *testing.T) {
	for want, log := range logs {
		trace := find(log)
		if trace == nil {
			t.Errorf("found no trace, want %s", want)
			continue
		}
		got := trace.Error + ":"
		for _, f := range trace.Frames {
			got += " " + f.Function
		}
		if got != want {
			t.Errorf("found %s, want %s", got, want)
		}
	}
}

func TestHandledErrorsAreNoTrace(t *testing.T) {
	for _, log := range []string{
		"panic: recovered\ngoroutine 7 [running]:\nruntime/debug.Stack()\n\tstack.go:1\npanic({0x1})\n\tpanic.go:2\nmain.total()\n\ta.go:3",
		"Traceback (most recent call last):\n  File \"a.py\", line 1, in request\nKeyError: 1",
		"TypeError: a\n    at total (/a.js:2:1)",
		"Exception in thread \"worker\" a.Outer\n\tat A.run(A.java:2)",
		"thread 'worker' panicked at a.rs:1:2:",
		"#  SIGSEGV (0xb) at pc=0x00007f12, pid=9, tid=7",
		"System.Outer: logged\n   at A.Total()",
		"a.rb:1:in 'block in <main>': other thread (KeyError)",
	} {
		if trace := find(log); trace != nil {
			t.Errorf("found %+v in %q, want no trace", trace, log)
		}
	}
}

func TestMessagesThatResembleATraceAreOmitted(t *testing.T) {
	for _, log := range []string{
		"thread 'main' panicked at a.rs:1:2:\nstack backtrace:\n   0: total\n   1: main\nCaused by:\n    0: Secret",
		"Traceback (most recent call last):\n  File \"a.py\", line 1, in <module>\nHTTP401: refused the token\neyJh.eyJz.Secret",
		"Traceback (most recent call last):\n  File \"a.py\", line 1, in <module>\nlogin of\nSecret: ok\nKeyError: 1",
		"/a.js:1\nthrow url\n^\n[db]postgres://shop:Secret@db:5432\n\nNode.js v24.1.0",
		"/a.js:1\nthrow url\n^\n/login?token=Secret:1\n\nNode.js v24.1.0",
	} {
		if got := fmt.Sprintf("%+v", find(log)); strings.Contains(got, "Secret") {
			t.Errorf("found %s in %q, want no part of a message", got, log)
		}
	}
}

func TestLongTraceIsNotCopiedForEachLine(t *testing.T) {
	const lines = 2000
	log := "[BUG] x\n-- Ruby level backtrace\n" + strings.Repeat("a.rb:1:in 'walk'\n", lines)
	if n := testing.AllocsPerRun(1, func() { find(log) }) / lines; n > 8 {
		t.Errorf("a line needs %.0f allocations, want at most 8", n)
	}
}

func TestDeepStackKeepsBothEnds(t *testing.T) {
	const calls = 1000
	log := "Traceback (most recent call last):\n  File \"a.py\", line 0, in <module>\n"
	for line := 1; line < calls; line++ {
		log += fmt.Sprintf("  File \"a.py\", line %d, in walk\n", line)
	}
	frames := find(log + "RecursionError").Frames
	want := calls - 1
	for i, f := range frames {
		if f.Line != want {
			t.Fatalf("frame %d has line %d, want %d", i, f.Line, want)
		}
		want -= 1 + f.Omitted
	}
	if len(frames) != maxFrames || want != -1 {
		t.Errorf("%d frames describe %d calls, want %d frames for %d calls", len(frames), calls-1-want, maxFrames, calls)
	}
}

func FuzzTraceIsLimited(f *testing.F) {
	for _, log := range logs {
		f.Add(log)
		f.Add(strings.ReplaceAll("\n"+log, "\n", "\n03:04:05 web | "))
	}
	for _, c := range slices.Concat(unusual, loggedTraces) {
		f.Add(c[0])
	}
	f.Add("╭─ Traceback (most recent call last) ─╮\n│ a.py:1 in │\n│ f │\n╰─╯\nKeyError")
	f.Fuzz(func(t *testing.T, log string) {
		trace := findAtExit(log)
		if trace != nil && (trace.Error == "" || len(trace.Frames) > maxFrames) {
			t.Errorf("the trace has the error %q and %d frames, want an error and at most %d", trace.Error, len(trace.Frames), maxFrames)
		}
	})
}
