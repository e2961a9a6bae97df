// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/corpus"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// build runs a compiler on a file in testdata, and returns the path of the result.
func build(t *testing.T, source, compiler string, flags ...string) string {
	t.Helper()
	if runtime.GOARCH != "amd64" {
		t.Skip("hints exist only for amd64")
	}
	required.Programs(t, "gdb", compiler)
	program := filepath.Join(t.TempDir(), "shop")
	stacktest.Run(t, compiler, append(flags, "-o", program, filepath.Join("testdata", source))...)
	return program
}

// checkBacktrace compares bt with the record, for a core on the server and for a downloaded one.
// The output must also contain the texts.
func checkBacktrace(c *clustertest.Cluster, texts ...string) {
	c.Helper()
	for _, args := range [][]string{nil, {"--dir=" + c.TempDir()}} {
		open(c, texts, args...)
		output := c.Out.String() + c.Err.String()
		if err := corpus.CompareBacktrace(c.Dumps[0].Status.Summary, output); err != nil {
			c.Errorf("debug %v: %v\n%s", args, err, output)
		}
	}
}

func TestGDBPassesCodeWithoutUnwindTables(t *testing.T) {
	for flag, want := range map[string]string{
		"-fno-omit-frame-pointer": "__libc_start_main",
		"-DUNHANDLED":             "__libc_start_main",
		// The node finds no caller for a handler that never returns and has no frame pointer.
		"-fomit-frame-pointer": "in ?? ()\nBacktrace stopped",
	} {
		program := build(t, "handled.c", "gcc", "-O1", "-s", "-fno-asynchronous-unwind-tables", "-Wl,--build-id", flag)
		checkBacktrace(typing(t, kerneltest.Core(t, nil, program), corpus.BacktraceCommands), want)
	}
}

func TestGDBPassesAStackOverflowInMusl(t *testing.T) {
	program := build(t, "overflow.c", "musl-gcc", "-O2", "-Wl,--build-id")
	c := typing(t, kerneltest.Core(t, nil, program), corpus.BacktraceCommands)
	checkBacktrace(c, " in serve (")
	c.Dumps[0].Status.Context = nil // release 0.5.0 stored no hints
	checkBacktrace(c, " in serve (")
}

func TestGDBFollowsGoToAnotherStack(t *testing.T) {
	t.Setenv("GOFLAGS", "")
	t.Setenv("CGO_ENABLED", "1")
	program := build(t, "cgo.go", "go", "build")
	for _, command := range [][]string{{program}, {program, "callback"}} {
		core := kerneltest.Core(t, []string{"GOTRACEBACK=crash"}, command...)
		checkBacktrace(typing(t, core, corpus.BacktraceCommands), " in main.main (")
	}
}

func TestGDBOpensAtAFaultInJNI(t *testing.T) {
	required.Programs(t, "javac")
	library := build(t, "streams.c", "gcc", "-shared", "-fPIC", "-Wl,--build-id")
	dir := t.TempDir()
	stacktest.Run(t, "javac", "-d", dir, "testdata/Streams.java")
	java := append([]string{"java", "-XX:ErrorFile=" + filepath.Join(dir, "hs_err"), "-cp", dir}, stacktest.SmallJava...)
	core := kerneltest.Core(t, []string{"MALLOC_ARENA_MAX=1"}, append(java, "Streams", library)...)
	c := typing(t, core, "python print('opened at', gdb.selected_frame().name())\n"+corpus.BacktraceCommands)
	checkBacktrace(c, "Look first at measure from", "opened at measure", "JavaCalls::call_helper")
}

func FuzzHints(f *testing.F) {
	f.Add([]byte(`{"hints":[{"pc":1,"sp":2,"caller":[{"offset":-8,"fromFP":true,"load":true}]}]}`))
	f.Add([]byte(`{"hints":[` + strings.Repeat(`{"pc":1},`, stacktrace.MaxHints) + `{"pc":1}]}`))
	f.Fuzz(func(t *testing.T, report []byte) {
		if hints, _ := parseHints(report); len(hints) > stacktrace.MaxHints {
			t.Errorf("parseHints returns %d hints, want at most %d", len(hints), stacktrace.MaxHints)
		}
	})
}
