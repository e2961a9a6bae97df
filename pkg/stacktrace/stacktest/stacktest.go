// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package stacktest creates core files for the tests of stack traces.
package stacktest

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// Crash runs a program in gdb until it receives a fatal signal, and returns the path of its core.
// gdb writes the core, so kernel.core_pattern has no effect. It executes the commands after that,
// and output contains what they print. Use kerneltest.Core for programs that reserve much memory:
// gdb writes all of it.
func Crash(t testing.TB, program string, commands ...string) (core, output string) {
	t.Helper()
	required.Programs(t, "gdb")
	core = filepath.Join(t.TempDir(), "core")
	args := []string{
		"-batch", "-nx", "-iex", "set debuginfod enabled off", "-ex", "set pagination off", "-ex", "set confirm off",
		"-ex", "handle SIGURG SIGCHLD nostop noprint pass", // Go uses these signals
		"-ex", "run", "-ex", "generate-core-file " + core,
	}
	for _, c := range commands {
		args = append(args, "-ex", c)
	}
	cmd := exec.CommandContext(t.Context(), "gdb", append(args, "-ex", "kill", program)...)
	out, err := cmd.CombinedOutput()
	if _, statErr := os.Stat(core); statErr != nil {
		required.Missing(t, fmt.Sprintf("gdb cannot run programs here: %v\n%s", err, out))
	}
	return core, string(out)
}

// Open returns the process of a core of this machine, with all its mapped files.
func Open(t testing.TB, name string) *stacktrace.Process {
	t.Helper()
	p, err := stacktrace.NewProcess(Files(t, name))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Files opens a core of this machine and all its mapped files, until the test ends.
func Files(t testing.TB, name string) (*corefile.Core, []stacktrace.File) {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	st, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	core, err := corefile.Open(f, st.Size())
	if err != nil {
		t.Fatal(err)
	}
	return core, open(t, core)
}

// Held opens a process that the kernel holds, and its mapped files, until the test ends. memory is
// /proc/PID/mem.
func Held(t testing.TB, h *kerneltest.Held, memory io.ReaderAt) (*corefile.Core, []stacktrace.File) {
	t.Helper()
	st, err := h.Core.Stat()
	if err != nil {
		t.Fatal(err)
	}
	core, err := corefile.OpenHeld(h.Core, st.Size(), corefile.ProcessMemory{Memory: memory, Pages: h.Pages})
	if err != nil {
		t.Fatal(err)
	}
	return core, open(t, core)
}

// open opens the mapped files of a process on this machine, until the test ends.
func open(t testing.TB, core *corefile.Core) (files []stacktrace.File) {
	t.Helper()
	known := map[string]bool{}
	for _, m := range core.Mappings() {
		if known[m.Path] {
			continue
		}
		known[m.Path] = true
		if f, err := os.Open(m.Path); err == nil {
			t.Cleanup(func() { f.Close() })
			files = append(files, stacktrace.File{Address: m.Start, Content: f})
		}
	}
	return files
}
