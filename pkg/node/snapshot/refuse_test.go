// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/osthread"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
)

// refuse checks that there is no snapshot of a program, and why.
func refuse(t *testing.T, pid int, limits Limits, want error, text string) {
	t.Helper()
	if err := Take(t.Context(), pid, limits); !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v ... %s", err, want, text)
	}
}

func (p *target) waitForState(t *testing.T, want string) {
	t.Helper()
	for got := ""; got != want; {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Process.Pid))
		must(t, err)
		got = state(status)
	}
}

func TestRefusedProgramContinues(t *testing.T) {
	p := start(t, stacktest.Compile(t, "program.c", programSource, "-O2", "-pthread"))
	pid := p.Process.Pid

	refuse(t, pid, Limits{}, ErrUnsupported, "the limit is 0s")
	osthread.Run(func() {
		must(t, control(unix.PTRACE_SEIZE, pid, 0))
		refuse(t, pid, limits, ErrBusy, "a debugger traces it")
	})
	p.running(t)

	must(t, p.Process.Signal(unix.SIGSTOP))
	p.waitForState(t, "T")
	refuse(t, pid, limits, ErrBusy, "SIGSTOP has stopped it")
	must(t, p.Process.Signal(unix.SIGCONT))
	p.running(t)

	_ = p.Process.Kill()
	p.waitForState(t, "Z")
	refuse(t, pid, limits, ErrGone, "") // a zombie
	p.stop()
	refuse(t, pid, limits, ErrGone, "")
}

func TestSnapshotCanBeCanceledAtAnyTime(t *testing.T) {
	p := start(t, stacktest.Compile(t, "program.c", programSource, "-O2", "-pthread"))
	p.withoutDump(t)
	for after := time.Duration(0); ; after += after/4 + time.Millisecond {
		ctx, cancel := context.WithTimeout(t.Context(), after)
		err := Take(ctx, p.Process.Pid, limits)
		cancel()
		p.running(t)
		if states := p.children(t); !slices.Equal(states, []string{"S"}) {
			t.Fatalf("canceled after %v: children in the states %v remain; want only that of the program", after, states)
		}
		if err == nil {
			return
		}
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("canceled after %v: %v", after, err)
		}
	}
}

// startAfter starts a program that first runs a statement in C.
func startAfter(t *testing.T, statement string) *target {
	t.Helper()
	return start(t, stacktest.Compile(t, "small.c", `
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>
int main(void) {
	`+statement+`
	for (const char *answer = "ready\n"; fputs(answer, stdout) >= 0 && !fflush(stdout) && getchar() > 0; answer = "running\n");
}`))
}

func TestProgramCanForbidDumps(t *testing.T) {
	p := startAfter(t, "prctl(PR_SET_DUMPABLE, 0);")
	refuse(t, p.Process.Pid, limits, ErrNoCore, "the process forbids it")
	p.running(t)
}

// Its dumps are not stored for the users of the pod, who would wait in vain.
func TestProgramThatHasChangedItsUserIsRefused(t *testing.T) {
	handleDumps(t, "cat >core\n")
	kerneltest.Set(t, "fs/suid_dumpable", "2")
	p := startAfter(t, "if (setuid(65534)) return 1;")
	refuse(t, p.Process.Pid, limits, ErrNoCore, "has changed its user")
	p.running(t)
}

// Without this permission, the copy could not be ended, and the copier would wait forever.
func TestCopierNeedsPermissionToEndTheCopy(t *testing.T) {
	p := startAfter(t, "if (setuid(65534) || prctl(PR_SET_DUMPABLE, 1)) return 1;")
	err := osthread.Credentials{Capabilities: ^uint64(1 << unix.CAP_KILL)}.Run(func() error {
		return take(t.Context(), p.Process.Pid, limits)
	})
	if !errors.Is(err, unix.EPERM) || !strings.Contains(err.Error(), "needs CAP_KILL") {
		t.Errorf("got %v, want %v", err, unix.EPERM)
	}
	p.running(t)
}

func TestProgramWith32BitsIsRefused(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		t.Skip("only amd64 runs programs of another architecture")
	}
	program := filepath.Join(t.TempDir(), "program")
	stacktest.Run(t, "gcc", "-m32", "-static", "-nostdlib", "-fno-pic", "-fno-stack-protector", "-o", program, "testdata/i386.c")
	p := start(t, program)
	refuse(t, p.Process.Pid, limits, ErrUnsupported, "a 32-bit process")
	p.running(t)
}
