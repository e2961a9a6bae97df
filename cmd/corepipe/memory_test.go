// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

func TestLargeCoreIsReadFromTheMemory(t *testing.T) {
	h := newHost(t)
	v := h.start("random 128")
	v.crash()
	must(t, unix.Waitid(unix.P_PID, v.cmd.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil))
	if n := writtenBy(t, v.cmd.Process.Pid); n == 0 || n > 512<<10 {
		t.Errorf("the kernel has written %d bytes of the core, want only its head and 64 KiB for the pipe, which count as memory of the container", n)
	}
	v.wait()
	if status := v.cmd.ProcessState.Sys().(syscall.WaitStatus); !status.CoreDump() {
		t.Error("the kernel reports no core dump")
	}
	e, _, o := h.entry()
	if o.Truncated != "" || o.Suppressed != "" || o.Error != "" || o.Size != o.PromisedSize {
		t.Errorf("outcome = %+v, want a complete core and no error", o)
	}
	checkMemory(t, e, v.addr, 128)
}

// writtenBy returns the number of bytes that a process has written. They include its core.
func writtenBy(t *testing.T, pid int) (n int64) {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	must(t, err)
	for line := range strings.Lines(string(b)) {
		_, _ = fmt.Sscanf(line, "wchar: %d", &n)
	}
	return n
}

// corepipe does not load the pages of a file that may be on a hanging file system.
func TestPagesOfFilesAreReadFromTheKernel(t *testing.T) {
	h := newHost(t)
	v := h.start("file 128", volumeEnv+"="+mountVolume(t))
	d := h.completeDump(v)
	checkMemory(t, d.entry, v.addr, 128)
	if n := writtenBy(t, v.cmd.Process.Pid); n < 2*128*mib {
		t.Errorf("the process has written %d bytes, want the file, and the file again in its core", n)
	}
}

// The kernel would first have to write all reserved memory.
func TestPagesOfFilesAreLoadedAfterReservedMemory(t *testing.T) {
	h := newHost(t, smallSpool)
	v := h.start("file 8", volumeEnv+"="+mountVolume(t), reserveEnv+"=1")
	checkMemory(t, h.completeDump(v).entry, v.addr, 8)
	if n := writtenBy(t, v.cmd.Process.Pid); n > 9*mib {
		t.Errorf("the process has written %d bytes, want the file and the head of its core", n)
	}
}

// mountVolume returns a directory on a file system that does not count as local.
func mountVolume(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	required.Root(t, "needs root to mount a file system")
	if err := unix.Mount("volume", dir, "ramfs", 0, ""); err != nil {
		required.Missing(t, "cannot mount a file system: "+err.Error())
	}
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}
