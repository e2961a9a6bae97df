// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/stacktrace"
)

func TestLocationIsOnlyEqualForTheSameCalls(t *testing.T) {
	call := func(function, module string, offset uint64) stacktrace.Frame {
		return stacktrace.Frame{Function: function, Module: module, Offset: offset}
	}
	strlen := call("strlen", "/lib/libc.so.6", 1)
	load := call("load", "/app/server", 2)
	main := call("main", "/app/server", 3)
	report := func(frames ...stacktrace.Frame) *stacktrace.Report {
		return &stacktrace.Report{Crash: corefile.CrashInfo{Signal: 11}, Complete: true, Stacks: []stacktrace.Stack{{Frames: frames}}}
	}
	was := signature.Location(report(strlen, load, main))
	if was == "" || was != signature.Location(report(strlen, load, main)) {
		t.Errorf("%q for the same crash", was)
	}
	if signature.Location(report(call("", "/lib/libc.so.6", 1), call("", "/app/server", 2))) == "" {
		t.Error("no location for a stripped program")
	}
	another := report(strlen, load, main)
	another.Crash.Signal = 7
	deep := make([]stacktrace.Frame, 100)
	for i := range deep {
		deep[i] = call("visit", "/app/server", 4)
	}
	for name, r := range map[string][2]*stacktrace.Report{
		"another signal":            {report(strlen, load, main), another},
		"another instruction":       {report(strlen, load, main), report(strlen, call("load", "/app/server", 4), main)},
		"another program":           {report(strlen, load, main), report(strlen, call("load", "/app/worker", 2), main)},
		"another caller far away":   {report(append(deep, load)...), report(append(deep, main)...)},
		"another line of a script":  {report(strlen, stacktrace.Frame{Function: "f", File: "a.py", Line: 1}), report(strlen, stacktrace.Frame{Function: "f", File: "a.py", Line: 2})},
		"another function of a JIT": {report(strlen, stacktrace.Frame{Function: "f", File: "a.js"}), report(strlen, stacktrace.Frame{Function: "g", File: "a.js"})},
	} {
		if a, b := signature.Location(r[0]), signature.Location(r[1]); a == "" || b == "" || a == b {
			t.Errorf("%s: %q and %q", name, a, b)
		}
	}
}

func TestNoLocationUnlessAllCallsAreKnown(t *testing.T) {
	main := stacktrace.Frame{Function: "main", Module: "/app/server", Offset: 1}
	for name, change := range map[string]func(*stacktrace.Report){
		"no stack":        func(r *stacktrace.Report) { r.Stacks = nil },
		"incomplete":      func(r *stacktrace.Report) { r.Complete = false },
		"omitted frames":  func(r *stacktrace.Report) { r.Stacks[0].Frames[0].Omitted = 1 },
		"unknown version": func(r *stacktrace.Report) { r.Problems = []string{"Python: unknown version"} },
		"snapshot":        func(r *stacktrace.Report) { r.Crash.Threads = 2 },
		"generated code":  func(r *stacktrace.Report) { r.Stacks[0].Frames[0] = stacktrace.Frame{Address: 1} },
		"Perl":            func(r *stacktrace.Report) { r.Stacks[0].Frames[0].Module = "/usr/bin/perl" },
		"PHP in Apache":   func(r *stacktrace.Report) { r.Stacks[0].Frames[0].Module = "/usr/lib/apache2/modules/libphp8.2.so" },
		"Lua in a server": func(r *stacktrace.Report) {
			r.Stacks[0].Frames[0].Function = "luaV_execute"
		},
		"Python without a function": func(r *stacktrace.Report) {
			r.Stacks[0].Frames[0].Module = "/usr/local/bin/python3.12"
		},
		"hang of a Go program that a signal ended": func(r *stacktrace.Report) {
			r.Stacks[0].Frames = []stacktrace.Frame{{Function: "runtime.sighandler", Module: "/app/server"}, {Function: stacktrace.SignalFrame, Module: "/app/server"}, main}
		},
		"deadlock of a Go program": func(r *stacktrace.Report) {
			r.Stacks[0].Frames = []stacktrace.Frame{{Function: "runtime.checkdead", Module: "/app/server"}, {Function: stacktrace.SignalFrame, Module: "/app/server"}, {Function: "runtime.mcall", Module: "/app/server"}}
		},
	} {
		r := &stacktrace.Report{Complete: true, Stacks: []stacktrace.Stack{{Frames: []stacktrace.Frame{main, main}}}}
		if signature.Location(r) == "" {
			t.Fatal("no location")
		}
		if change(r); signature.Location(r) != "" {
			t.Errorf("%s: Location = %q, want none", name, signature.Location(r))
		}
	}
}
