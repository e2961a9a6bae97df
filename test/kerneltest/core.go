// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package kerneltest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

// Core runs a program that crashes, and returns the path of the core that the kernel wrote. env
// contains additional environment variables. Unlike a core of gdb, it contains what the program
// does after the first signal. Core locks the kernel settings while the program runs.
func Core(t testing.TB, env []string, program ...string) string {
	t.Helper()
	required.NotQuick(t, "may change core_pattern")
	dir := t.TempDir()
	cmd := exec.Command("/bin/sh", append([]string{"-c", `ulimit -c unlimited && exec "$0" "$@"`}, program...)...)
	cmd.Dir = dir
	output, err := os.Create(filepath.Join(dir, outputFile))
	required.NoError(t, err)
	defer output.Close()
	cmd.Stdout = output
	cmd.Stderr = output
	cmd.Env = append(os.Environ(), env...)
	restore := lockForCores(t)
	_ = cmd.Run() // crashes
	restore()
	cores, _ := filepath.Glob(filepath.Join(dir, "core*"))
	if len(cores) != 1 {
		required.Missing(t, fmt.Sprintf("%v: %v: no core, as the system does not allow it", program, cmd.ProcessState))
	}
	return cores[0]
}

const outputFile = "output"

// Output returns the output of the program that wrote core, a result of Core.
func Output(t testing.TB, core string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(filepath.Dir(core), outputFile))
	required.NoError(t, err)
	return string(b)
}

// lockForCores lets the kernel write cores to the working directory of a process until the caller
// calls restore. It skips the test if that is not possible.
func lockForCores(t testing.TB) (restore func()) {
	t.Helper()
	if os.Geteuid() == 0 && unix.Access(sysctl+"kernel/core_pattern", unix.W_OK) == nil {
		restore = lock(t)
		Set(t, "kernel/core_pattern", "core")
		return restore
	}
	if pattern := Get(t, "kernel/core_pattern"); strings.ContainsAny(pattern, "/|@%") {
		required.Missing(t, fmt.Sprintf("core_pattern is %q and cannot be changed: no core in the current directory", pattern))
	}
	return func() {}
}
