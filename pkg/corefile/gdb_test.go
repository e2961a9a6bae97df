// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/test/required"
)

func TestGDBCoreHasSameCrashInfoAsKernelCore(t *testing.T) {
	exe := program(t, "testdata/crash.c", "-O0", "-fno-omit-frame-pointer", "-Wl,--build-id")
	info := generateCore(t, "-ex", "run", "--args", exe, "null", "3")
	if info.Signal != 11 || info.Code != 1 || !info.HasAddress || info.Address != 8 || info.Executable != exe || info.Threads != 4 ||
		len(info.Frames) < 4 || info.Frames[3].Module != exe || info.Frames[0].BuildID != buildIDOf(t, exe) {
		t.Errorf("CrashInfo = %+v, want signal 11 with code 1 at address 8, 4 threads, and 4 frames or more in %s with its build ID",
			info, exe)
	}
	for _, m := range info.Modules {
		if m.BuildID == "" {
			t.Errorf("%+v is no ELF file", m)
		}
	}
}

func TestSnapshotOfRunningProcessIsNoCrash(t *testing.T) {
	exe := program(t, "testdata/crash.c")
	cmd := exec.Command(exe, "none", "1") // waits for a signal
	must(t, cmd.Start())
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	info := generateCore(t, "-p", strconv.Itoa(cmd.Process.Pid))
	if info.Signal != 0 || info.HasCode || info.Executable != exe || info.Threads == 0 || info.PID != int64(cmd.Process.Pid) {
		t.Errorf("CrashInfo = %+v, want threads of %s with PID %d, and no signal or code", info, exe, cmd.Process.Pid)
	}
}

// generateCore writes a core with gdb and returns its crash information. args start a program or
// select a process. The program and its arguments come last, after --args.
func generateCore(t *testing.T, args ...string) corefile.CrashInfo {
	t.Helper()
	required.Programs(t, "gdb")
	core := filepath.Join(t.TempDir(), "core")
	last := len(args)
	if i := slices.Index(args, "--args"); i >= 0 {
		last = i
	}
	args = slices.Concat([]string{"-batch", "-nx", "-iex", "set debuginfod enabled off"}, args[:last], []string{"-ex", "generate-core-file " + core, "-ex", "kill"}, args[last:])
	out, err := exec.Command("gdb", args...).CombinedOutput()
	file, openErr := os.Open(core)
	if openErr != nil {
		required.Missing(t, fmt.Sprintf("gdb cannot run a program here: %v\n%s", err, out))
	}
	defer file.Close()
	st, err := file.Stat()
	must(t, err)
	info, err := corefile.ReadCrashInfo(file, st.Size())
	must(t, err)
	return info
}
