// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"fmt"
	"strings"
	"testing"
)

const (
	goMain      = "main.main()\n\ta.go:2 +0x1"
	goScheduler = "\n\ngoroutine 0 gp=0x1 m=3 mp=0x2 [idle]:\nruntime.futex()\n\ta.s:1\n\n"
	goAbort     = "SIGABRT: abort\nPC=0x1 m=3 sigcode=18446744073709551610" + goScheduler
)

// unusual contains logs, and their errors with the function and the file of each frame.
var unusual = [][2]string{
	{"panic: a\n\ngoroutine 7 [running] {a: \"[SECRET]:\"}:\nf()\n\t/my app/a.go:1\n\ngoroutine 1 [sleep]:\n" + goMain, "Go panic f@/my app/a.go"},
	{"panic: a\n-----\n\ngoroutine 7 [running]:\nf(SECRET\n\ta.go:1\ng()\n\tsql.y:1 +0x1\n" + goMain, "Go panic @ g@sql.y main.main@a.go"},
	{goAbort + "goroutine 1 gp=0x3 m=3 mp=0x2 [syscall]:\n" + goMain, "SIGABRT main.main@a.go"},
	{goAbort + "goroutine 1 gp=0x3 m=0 mp=0x4 [syscall]:\n" + goMain, "SIGABRT"},
	{goAbort + "goroutine 1 [chan receive]:\n" + goMain, "SIGABRT"},
	{"SIGABRT: abort\nPC=0x1 m=0 sigcode=0\n\ngoroutine 1 [running]:\n" + goMain, "SIGABRT sent by kill"},
	{"SIGQUIT: quit\nPC=0x1 m=3 sigcode=0" + goScheduler + "goroutine 1 [select]:\n" + goMain, "SIGQUIT"},
	{"SIGILL: illegal instruction\nPC=0x1 m=0 sigcode=2\n\ngoroutine 1 [running]:\n" + goMain +
		"\n-----\n\nGET /\nSIGQUIT: quit\nPC=0x1 m=3 sigcode=0", "SIGILL main.main@a.go"},
	{pythonBegin + "\n  File \"a.py\", line 1, in <module>\n  File \"b\", line 1, in block 'SECRET'\nKeyError", "KeyError @ <module>@a.py"},
	{"Exception in thread \"main\" a.B\n\tat A.a SECRET(A.kt:1)\n\tat Größe.main(Größe.java:2)", "a.B @ Größe.main@Größe.java"},
	{"Unhandled exception. A.B: a\n   at SECRET!<BaseAddress>+0x1\n   at A.Main() + 0x1a", "A.B @ A.Main@"},
	{"/my app/a.rb:1:in 'f': a (KeyError)\n\tfrom SECRET\n\tfrom a.rb:2:in '<main>'", "KeyError f@/my app/a.rb @ <main>@a.rb"},
	{"thread 'main' panicked at a.rs:1:2:\nstack backtrace:\n   0: a SECRET\n   1: f\n             at ./my app/a.rs:1:2",
		"Rust panic @ f@./my app/a.rs"},
	{"Error: a\n    at /my app/a.js?t=SECRET:1:2\n    at f (data:text/javascript,g (/SECRET.js:1:2)\n" +
		"    at /login SECRET 12:30:45\nNode.js v24", "Error <anonymous>@/my app/a.js @ @"},
	{"Error: a\n    at /home/SECRET came from example.com:12:30\nNode.js v24", "Error @"},
	// Programs have logged these errors.
	{"2026/01/02 03:04:05 panic: a\ngoroutine 7 [running]:\n" + goMain, ""},
	{"worker panic: a\ngoroutine 7 [running]:\n" + goMain, ""},
	{"ERROR:root:" + pythonBegin + "\n  File \"a.py\", line 1, in <module>\nKeyError\nERROR:root:retrying", ""},
	{"[03:04:05 ERR] Unhandled exception. A.B: a\n   at A.Main()", ""},
	{"ERROR -- : a.rb:1:in 'f': a (KeyError)\n\tfrom a.rb:2:in '<main>'", ""},
}

func TestUnusualLinesBlameNoOtherFunction(t *testing.T) {
	for _, c := range unusual {
		var parts []string
		if trace := find(c[0]); trace != nil {
			parts = append(parts, trace.Error)
			for _, f := range trace.Frames {
				parts = append(parts, fmt.Sprint(f.Function, "@", f.File))
			}
		}
		if got := strings.Join(parts, " "); got != c[1] {
			t.Errorf("found %q in %q, want %q", got, c[0], c[1])
		}
	}
}
