// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/process"
	"example.io/coredump/pkg/node/capture/snapshot"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

// buildGo builds a program in testdata without symbols.
func buildGo(t *testing.T, source string, flags ...string) string {
	t.Helper()
	return stacktest.BuildGo(t, source, append(flags, "-ldflags=-s -w")...)
}

// readHeap starts a program, and reads its heap profile after it has answered some lines, while it
// works on another one. The first attempt fails.
func readHeap(t *testing.T, own string, answers int, program ...string) (heap *stacktrace.Heap, err error) {
	t.Helper()
	cmd := exec.Command(program[0], program[1:]...)
	// Go's profile counts all objects that are allocated during a collection as in use. On a busy
	// machine, this garbage can exceed the leak, so the program stops for each collection.
	cmd.Env = append(os.Environ(), "GODEBUG=gcstoptheworld=1")
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	for range answers + 1 {
		fmt.Fprintln(in)
	}
	for lines := bufio.NewScanner(out); answers > 0 && lines.Scan(); {
		answers--
	}
	p, err := process.OpenRunning(cmd.Process.Pid)
	must(t, err)
	defer p.Close()
	first := true
	result, err := snapshot.ReadHeap(t.Context(), p, func(ctx context.Context, s corestack.Source) ([]byte, error) {
		if first {
			first = false
			return nil, errors.New("the profile has grown into a new mapping")
		}
		return corestack.Run(ctx, own, s, func() {})
	})
	if err == nil {
		must(t, json.Unmarshal(result, &heap))
	}
	return heap, err
}

func TestHeapProfileOfRunningProgram(t *testing.T) {
	required.Root(t, "only root can open the mapped files of a process")
	own := filepath.Join(t.TempDir(), "corestack")
	stacktest.Run(t, "go", "build", "-o", own, ".")
	server := buildGo(t, "testdata/server.go")
	for name, program := range map[string][]string{
		"leak": {server}, "leak with another rate": {server, "frequent"}, "leak in PIE": {buildGo(t, "testdata/server.go", "-buildmode=pie")},
		"leak with a variable that resembles the rate": {server, "no-chunks"},
	} {
		t.Run(name, func(t *testing.T) {
			heap, err := readHeap(t, own, 6, program...) // between 96 and 112 MiB
			if err != nil || heap == nil || len(heap.Functions) == 0 {
				t.Fatalf("ReadHeap = %+v, %v; want functions", heap, err)
			}
			f := heap.Functions[0]
			if f.Function != "main.remember" || filepath.Base(f.File) != "server.go" || f.Line != 26 || f.Bytes < 64<<20 || f.Bytes > 150<<20 {
				t.Errorf("the largest function is %+v, want about 100 MiB in main.remember (server.go:26)", f)
			}
			if f.Bytes < heap.Bytes*3/4 {
				t.Errorf("the profile is %+v, want most memory in the first function, and no garbage", heap)
			}
		})
	}
	for name, program := range map[string][]string{"off by the linker": {buildGo(t, "testdata/echo.go")}, "off by the program": {server, "off"}} {
		t.Run(name, func(t *testing.T) {
			if heap, err := readHeap(t, own, 1, program...); err != nil || heap == nil || !heap.Disabled {
				t.Errorf("ReadHeap = %+v, %v; want a disabled profile", heap, err)
			}
		})
	}
	t.Run("dependency", func(t *testing.T) {
		heap, err := readHeap(t, own, 2, server, "dependency")
		must(t, err)
		if f := heap.Functions[0]; f.Function != "main.keepMessage" || f.Dependency != "codec" || heap.Goroutines != nil {
			t.Errorf("ReadHeap = %+v, want main.keepMessage inside codec, and no goroutines", heap)
		}
	})
	t.Run("goroutines without a profile", func(t *testing.T) {
		heap, err := readHeap(t, own, 1, server, "goroutines", "off")
		must(t, err)
		g := append(heap.Goroutines, stacktrace.HeapFunction{})[0]
		if g.Function != "main.lookup" || g.Count < 5400 || g.Count > 6100 || g.Bytes < g.Count*2<<10 {
			t.Errorf("the goroutines are %+v, want about 6,000 in main.lookup, with their stacks", heap.Goroutines)
		}
	})
	t.Run("limits", func(t *testing.T) { testHeapLimits(t, own, server) })
	t.Run("unsupported version", func(t *testing.T) {
		heap, err := readHeap(t, own, 1, stacktest.AsFutureGo(t, server))
		if err != nil || heap == nil || heap.UnsupportedRuntime != "Go 1.99" || heap.Language != stacktrace.Other || heap.Bytes != 0 {
			t.Errorf("ReadHeap = %+v, %v; want only the version, without the language Go", heap, err)
		}
	})
	t.Run("not Go", func(t *testing.T) {
		if heap, err := readHeap(t, own, 1, "cat"); err != nil || heap != nil {
			t.Errorf("ReadHeap = %+v, %v; want neither a profile nor an error", heap, err)
		}
	})
	t.Run("not dumpable", func(t *testing.T) {
		if heap, err := readHeap(t, own, 1, server, "undumpable"); !errors.Is(err, snapshot.ErrNoCore) {
			t.Errorf("ReadHeap = %+v, %v; want the error %v", heap, err, snapshot.ErrNoCore)
		}
	})
}
