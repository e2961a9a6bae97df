// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

func trace(t *testing.T, core string) *stacktrace.Report {
	t.Helper()
	r, err := tracer.Trace(stacktest.Files(t, core))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%.20000s", text.Report(r))
	return r
}

func TestStacksOfThreadsHaveNamesAndLines(t *testing.T) {
	program := filepath.Join(t.TempDir(), "program")
	stacktest.Run(t, "gcc", "-O2", "-g", "-fomit-frame-pointer", "-pthread", "testdata/server.c", "-o", program)
	r := trace(t, kerneltest.Core(t, nil, program))
	var got []string
	for _, line := range text.Frames(frames.Convert(r.Stacks[0].Frames)) {
		got = append(got, strings.ReplaceAll(line, filepath.Dir(program), ""))
	}
	text := strings.Join(got, "\n")
	for _, want := range []string{"#0  first at ", "server.c:8\n#1  compare at ", "server.c:10\n", "sort_headers at ", "main at "} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
	if id := r.Stacks[0].Frames[0].BuildID; !slices.Contains(r.BuildIDs, id) || slices.Contains(r.BuildIDs, "") {
		t.Errorf("the build IDs %q must contain %q of the program, and those of its libraries", r.BuildIDs, id)
	}
	if !r.Fault || !r.Stacks[0].Frames[0].Inlined || len(r.Stacks) != 2 || r.Stacks[1].Count != 4 {
		t.Errorf("report = %+v, want a fault in an inlined function, and one more stack of 4 threads", r)
	}
}

// The frames of scripts and of the interpreter's own functions form one stack.
func TestScriptsHaveTheirOwnFrames(t *testing.T) {
	required.Programs(t, "/usr/bin/python3", "node")
	var commands [][]string
	script := func(name string) string {
		path, _ := filepath.Abs(filepath.Join("testdata", name))
		return path
	}
	for _, python := range append(stacktest.Runtimes(t, "python3"), "/usr/bin/python3") {
		commands = append(commands, []string{python, "-S", script("abort.py")})
	}
	for _, node := range append(stacktest.Runtimes(t, "node"), "node") {
		commands = append(commands, []string{node, script("abort.js")})
	}
	for _, command := range commands {
		t.Run(command[0], func(t *testing.T) {
			cause := crash.Cause(frames.Convert(trace(t, kerneltest.Core(t, nil, command...)).Stacks[0].Frames), true)
			if got := text.Calls(cause, 2); !strings.HasPrefix(got, "total (abort.") || !strings.Contains(got, "called from checkout (abort.") {
				t.Errorf("cause = %q, want total called from checkout, in the script", got)
			}
		})
	}
}

func TestGoroutinesAreGroupedByStateAndStack(t *testing.T) {
	program := filepath.Join(t.TempDir(), "program")
	stacktest.Run(t, "go", "build", "-ldflags=-s -w", "-o", program, "./testdata/goroutines")
	// With one processor, the program only crashes when all other goroutines wait.
	r := trace(t, kerneltest.Core(t, []string{"GOTRACEBACK=crash", "GOMAXPROCS=1"}, program))
	if got := text.Calls(crash.Cause(frames.Convert(r.Stacks[0].Frames), true), 2); !strings.HasPrefix(got, "main.total (main.go:") {
		t.Errorf("cause = %q, want main.total in main.go", got)
	}
	for _, s := range r.Goroutines {
		waits := slices.ContainsFunc(s.Frames, func(f stacktrace.Frame) bool { return f.Function == "main.wait" })
		if waits && s.State == "chan receive" && s.Count == 50 {
			return
		}
	}
	t.Error("the waiting goroutines are missing")
}
