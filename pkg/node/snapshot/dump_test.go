// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

//go:embed testdata/difficult.c
var difficultSource string

// handleDumps lets the kernel run a shell script for each dump. $1 is the ID of the process. The
// working directory of the script is the returned one.
func handleDumps(t *testing.T, script string) (dir string) {
	t.Helper()
	dir = kerneltest.Dir(t)
	handler := filepath.Join(dir, "handler")
	must(t, os.WriteFile(handler, []byte("#!/bin/sh\ncd "+dir+"\n"+script), 0o700))
	kerneltest.Configure(t, "|"+handler+" %P", "16")
	return dir
}

func TestDumpHasAllThreadsAndProgramNoticesNothing(t *testing.T) {
	dir := handleDumps(t, "cat /proc/$1/task/*/comm >names\ncat >core\n")
	p := start(t, stacktest.Compile(t, "program.c", programSource, "-O1", "-pthread"))
	must(t, Take(t.Context(), p.Process.Pid, limits))
	p.running(t)
	if states := p.children(t); !slices.Equal(states, []string{"S"}) {
		t.Errorf("children in the states %v remain; want only that of the program", states)
	}

	names, err := os.ReadFile(filepath.Join(dir, "names"))
	want := []string{"children", "compute", "lock", "poll", "program", "read", "sleep", "write"}
	if got := slices.Sorted(strings.FieldsSeq(string(names))); err != nil || !slices.Equal(got, want) {
		t.Errorf("threads %v, %v; want %v", got, err, want)
	}
	report, err := tracer.Trace(stacktest.Files(t, filepath.Join(dir, "core")))
	must(t, err)
	threads := 0
	for i, stack := range report.Stacks {
		threads += stack.Count
		outermost := []string{"work", "wait_for_children"}
		if i == 0 {
			outermost = []string{"main"}
		}
		if !slices.ContainsFunc(stack.Frames, func(f stacktrace.Frame) bool { return slices.Contains(outermost, f.Function) }) {
			t.Errorf("stack %d contains none of the functions %v: %+v", i, outermost, stack.Frames)
		}
	}
	if threads != len(want) {
		t.Errorf("stacks of %d threads, want %d", threads, len(want))
	}
	if info := report.Crash; info.Comm != "program" || info.Threads != len(want) {
		t.Errorf("the core has %d threads of %q", info.Threads, info.Comm)
	}
}

func TestDifficultProgramIsCopied(t *testing.T) {
	dir := handleDumps(t, "ls /proc/$1/task | wc -l >threads\ncat >core\n")
	p := start(t, stacktest.Compile(t, "difficult.c", difficultSource, "-O1", "-pthread"), "1000")
	pid := p.Process.Pid
	must(t, Take(t.Context(), pid, limits))
	p.running(t)
	if threads, err := os.ReadFile(filepath.Join(dir, "threads")); err != nil || string(threads) != "1000\n" {
		t.Errorf("the copy has %q threads, %v; want 1000", threads, err)
	}
	omitted := fmt.Appendf(nil, "omitted by %d", pid)
	if core, err := os.ReadFile(filepath.Join(dir, "core")); err != nil || !bytes.Contains(core, omitted) {
		t.Errorf("the dump lacks memory that a fork omits: %v", err)
	}
	after, err := open(pid)
	must(t, err)
	defer after.memory.Close()
	if len(after.omitted) != 1 {
		t.Errorf("a later fork omits %d mappings, want 1", len(after.omitted))
	}
}

// limitedCgroup creates a cgroup with a memory limit. It returns the file for the IDs of its
// processes, and one with the number of processes that the kernel has killed in it.
func limitedCgroup(t *testing.T, limit int) (procs, kills string) {
	t.Helper()
	name := fmt.Sprintf("coredump-test-%d", os.Getpid())
	dir := "/sys/fs/cgroup/memory/" + name
	file := "memory.limit_in_bytes"
	kills = "memory.oom_control"
	if _, err := os.Stat("/sys/fs/cgroup/memory"); err != nil {
		dir = "/sys/fs/cgroup/" + name
		file = "memory.max"
		kills = "memory.events"
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		required.Missing(t, err.Error())
	}
	t.Cleanup(func() {
		for errors.Is(os.Remove(dir), unix.EBUSY) { // its last process is ending
			time.Sleep(time.Millisecond)
		}
	})
	if err := os.WriteFile(filepath.Join(dir, file), []byte(strconv.Itoa(limit)), 0); err != nil {
		required.Missing(t, err.Error())
	}
	return filepath.Join(dir, "cgroup.procs"), filepath.Join(dir, kills)
}

func TestContainerSurvivesIfItsMemoryFillsUp(t *testing.T) {
	program := stacktest.Compile(t, "program.c", programSource, "-O1", "-pthread")
	procs, kills := limitedCgroup(t, 300*mib)
	// The kernel holds the copy until it is killed.
	handleDumps(t, "sleep 1\ncat >/dev/null\n")
	for mib, want := range map[string]string{"270": "a snapshot needs 64 MiB", "200": "a snapshot needs 48 MiB"} {
		p := start(t, "/bin/sh", "-c", "echo $$ >"+procs+" && exec "+program+" "+mib)
		if err := Take(t.Context(), p.Process.Pid, limits); !errors.Is(err, ErrNoMemory) || !strings.Contains(err.Error(), want) {
			t.Errorf("program with %s MiB: got %v, want %q", mib, err, want)
		}
		p.running(t)
		if events, err := os.ReadFile(kills); err != nil || !strings.Contains(string(events), "oom_kill 0\n") {
			t.Errorf("program with %s MiB: the kernel has killed a process: %q, %v", mib, events, err)
		}
		p.stop()
	}
}
