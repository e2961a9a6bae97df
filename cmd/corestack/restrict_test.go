// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

// attempts are actions of an attacker who controls corestack. Each must fail.
var attempts = map[string]func() error{
	"open a file":       func() error { _, err := os.Open("/etc/passwd"); return err },
	"open a socket":     func() error { _, err := net.Listen("tcp", "127.0.0.1:0"); return err },
	"start a program":   func() error { return exec.Command("/bin/true").Run() },
	"write a file":      func() error { return os.WriteFile("/tmp/corestack-test", nil, 0o600) },
	"send a signal":     func() error { return unix.Kill(os.Getppid(), 0) },
	"become root":       func() error { return unix.Setuid(0) },
	"drop cached pages": func() error { return unix.Fadvise(0, 0, 0, unix.FADV_DONTNEED) },
	"trace a process":   func() error { return unix.PtraceAttach(os.Getppid()) },
}

// TestMain runs the attempts if the test has started itself.
func TestMain(m *testing.M) {
	name := os.Getenv("CORESTACK_ATTEMPT")
	if name == "" {
		os.Exit(m.Run())
	}
	if err := restrict(maxCPU); err != nil {
		fmt.Println("restrict:", err)
		os.Exit(1)
	}
	if size := map[string]int{"use memory": 2 * maxMemory, "use allowed memory": 2 * softMemory}[name]; size > 0 {
		b := make([]byte, size)
		for i := range b {
			b[i] = 1
		}
		runtime.KeepAlive(b)
		fmt.Println("got the memory")
		return
	}
	err := attempts[name]()
	fmt.Println("denied:", errors.Is(err, unix.EPERM), err)
}

func TestP19_RestrictedProgramHasNoPermissions(t *testing.T) {
	required.IsRoot(t, "the change of the user ID")
	// The test is compiled again, because the race detector needs more memory and system calls.
	program := filepath.Join(t.TempDir(), "test")
	build := exec.Command("go", "test", "-c", "-o", program, ".")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the test: %v: %s", err, out)
	}
	attempt := func(name string) string {
		cmd := exec.Command(program)
		cmd.Env = []string{"CORESTACK_ATTEMPT=" + name}
		out, _ := cmd.CombinedOutput()
		return string(out)
	}
	for name := range attempts {
		if out := attempt(name); !strings.HasPrefix(out, "denied: true") {
			t.Errorf("the attempt to %s printed %q, want it to be denied", name, out)
		}
	}
	if out := attempt("use memory"); strings.Contains(out, "got the memory") {
		t.Errorf("the attempt to use memory printed %q, want it to fail", out)
	}
	if out := attempt("use allowed memory"); !strings.Contains(out, "got the memory") {
		t.Errorf("the program must be able to use the memory below its limit: %.200s", out)
	}
}
