// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package kerneltest supports tests with real crashes. Such tests change kernel settings of the
// whole machine. They therefore exclude each other with a lock, also between packages, and restore
// the settings when they end.
package kerneltest

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/osthread"
	"example.io/coredump/test/crash"
	"example.io/coredump/test/required"
)

const sysctl = "/proc/sys/"

// Configure locks the kernel settings until the test ends, and sets core_pipe_limit and, unless it
// is empty, core_pattern. It skips the test if the settings cannot be changed.
func Configure(t testing.TB, pattern, pipeLimit string) {
	t.Helper()
	required.Root(t, "needs root to change kernel settings")
	if unix.Access(sysctl+"kernel/core_pattern", unix.W_OK) != nil {
		required.Missing(t, "kernel.core_pattern is not writable")
	}
	t.Cleanup(lock(t))
	Set(t, "kernel/core_pipe_limit", pipeLimit)
	if pattern != "" {
		Set(t, "kernel/core_pattern", pattern)
	}
}

// lock waits until no other program changes the kernel settings. The caller must call restore,
// which restores them.
func lock(t testing.TB) (restore func()) {
	t.Helper()
	ctx := t.Context()
	if t, ok := t.(interface{ Deadline() (time.Time, bool) }); ok {
		if end, limited := t.Deadline(); limited { // the process that holds the lock may be waiting for this test
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, end.Add(-minRemaining))
			defer cancel()
		}
	}
	unlock, err := crash.Lock(ctx)
	required.NoError(t, err)
	return func() {
		if err := unlock(); err != nil {
			t.Errorf("restore the kernel settings: %v", err)
		}
	}
}

// minRemaining is the time that must remain for a test when it gets the lock.
const minRemaining = 30 * time.Second

// RequireSockets skips the test unless the kernel supports core dump sockets and the test runs in
// the initial mount namespace.
func RequireSockets(t testing.TB) {
	t.Helper()
	modes, err := os.ReadFile(sysctl + "kernel/core_modes")
	if err != nil || !strings.Contains(string(modes), "socket") {
		required.Missing(t, "this kernel does not support core dump sockets")
	}
	own, err := os.Readlink("/proc/thread-self/ns/mnt")
	required.NoError(t, err)
	if host, err := os.Readlink(osthread.HostNamespaces() + "/mnt"); err != nil || host != own {
		required.Missing(t, "not in the initial mount namespace")
	}
}

// Set sets a kernel setting. name is a path relative to /proc/sys.
func Set(t testing.TB, name, value string) {
	t.Helper()
	required.NoError(t, os.WriteFile(sysctl+name, []byte(value+"\n"), 0))
}

// Get returns a kernel setting.
func Get(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile(sysctl + name)
	required.NoError(t, err)
	return strings.TrimSuffix(string(b), "\n")
}

// Dir returns a new directory that all users can enter. Its path is short, because core_pattern has
// at most 127 bytes.
func Dir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "crash")
	required.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	required.NoError(t, os.Chmod(dir, 0o755))
	return dir
}

// DirOf is like Dir, but the directory belongs to the user and the group with the given ID.
func DirOf(t testing.TB, id int) string {
	t.Helper()
	required.Root(t, "needs root to change the owner of a directory")
	dir := Dir(t)
	required.NoError(t, os.Chown(dir, id, id))
	return dir
}

// Crash runs a command that must be killed by a signal, and reports whether the kernel dumped core.
func Crash(t testing.TB, cmd *exec.Cmd) (dumped bool) {
	t.Helper()
	out, err := cmd.CombinedOutput()
	status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus)
	if err == nil || !ok || !status.Signaled() {
		t.Fatalf("%v did not crash: %v %s", cmd.Args, err, out)
	}
	return status.CoreDump()
}

// Receive returns the next value of a channel that receives one for each crash. It fails the test
// if there is none, for example because a process has ended without a crash.
func Receive[T any](t testing.TB, crashes <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-crashes:
	case <-time.After(receiveTimeout):
		t.Fatalf("no crash was received within %v; core_pattern is %q", receiveTimeout, Get(t, "kernel/core_pattern"))
	}
	return value
}

// receiveTimeout is long enough for an overloaded machine.
const receiveTimeout = 2 * time.Minute

// Shell returns a command that runs a shell script in a directory. To crash, the script kills its
// shell: kill -SEGV $$.
func Shell(dir, script string) *exec.Cmd {
	cmd := exec.Command("/bin/sh", "-c", script)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=/usr/bin:/bin:/usr/sbin:/sbin"}
	return cmd
}

// CrashScript is a script for Shell that crashes immediately, without a core limit.
const CrashScript = "ulimit -c unlimited; kill -SEGV $$"
