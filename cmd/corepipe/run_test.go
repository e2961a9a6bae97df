// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

// The tests in this file simulate the kernel, and need no permissions.

const coreSize = 1 << 20

// run runs corepipe like the kernel does, for a crash of the process with the given pidfd. Older
// kernels do not pass a pidfd. It returns after corepipe has ended.
func (h *host) run(pid int, pidfd *os.File) {
	h.t.Helper()
	values := map[string]string{
		"%P": strconv.Itoa(pid), "%u": "1000", "%g": "1000", "%s": "11", "%t": strconv.FormatInt(time.Now().Unix(), 10),
		"%d": "1", "%c": "0", "%e": "name",
	}
	cmd := exec.Command(filepath.Join(h.dir, corepipeName))
	if pidfd != nil {
		values["%F"] = "3"
		cmd.ExtraFiles = []*os.File{pidfd}
	}
	for specifier := range strings.FieldsSeq(capture.Specifiers) {
		cmd.Args = append(cmd.Args, values[specifier])
	}
	r, w, err := os.Pipe()
	must(h.t, err)
	cmd.Stdin = r
	must(h.t, cmd.Start())
	r.Close()
	_, _ = w.Write(corefiletest.Core(coreSize, 1)) // fails if corepipe drops the dump
	w.Close()
	_ = cmd.Wait()
}

// startProcess starts a process, and returns its pidfd.
func startProcess(t *testing.T, name string, args ...string) (*exec.Cmd, *os.File) {
	t.Helper()
	pidfd := -1
	cmd := exec.Command(name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{PidFD: &pidfd}
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	if pidfd < 0 {
		required.Missing(t, "this kernel has no pidfds")
	}
	f := os.NewFile(uintptr(pidfd), "pidfd")
	t.Cleanup(func() { f.Close() })
	return cmd, f
}

// requireHost skips the test if its children belong to a pod.
func requireHost(t *testing.T) {
	t.Helper()
	own, err := os.ReadFile("/proc/self/cgroup")
	must(t, err)
	if _, err := cgroup.Parse(string(own)); !errors.Is(err, cgroup.ErrNoPod) {
		required.Missing(t, "the test runs in a pod")
	}
}

func TestDumpOfMissingProcessFollowsTheDecision(t *testing.T) {
	requireHost(t)
	cmd, pidfd := startProcess(t, "true")
	must(t, cmd.Wait())
	for name, c := range map[string]struct {
		decision *capture.Decision // nil if the node handler is not running
		responds bool
		want     *spool.Outcome // nil if there is no entry
	}{
		"no node handler": {nil, false, &spool.Outcome{Size: coreSize}},
		"no response":     {&capture.Decision{Action: capture.Drop}, false, &spool.Outcome{Size: coreSize}},
		"keep":            {&capture.Decision{Action: capture.Keep}, true, &spool.Outcome{Size: coreSize, Answered: true}},
		"provisional": {
			&capture.Decision{Action: capture.Keep, Provisional: true}, true, &spool.Outcome{Size: coreSize, Provisional: true},
		},
		"drop": {
			&capture.Decision{Action: capture.Drop, Reason: spool.ReasonOptedOut}, true,
			&spool.Outcome{Suppressed: spool.ReasonOptedOut, Answered: true},
		},
		"forward": {&capture.Decision{Action: capture.Forward}, true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			h := install(t, func(config *capture.Config) {
				if !c.responds {
					config.AnswerTimeout = capture.Duration(200 * time.Millisecond)
				}
			})
			if c.decision != nil {
				n, _ := h.nodeHandler(*c.decision)
				if c.responds {
					close(n.proceed)
				}
			}
			h.run(cmd.Process.Pid, pidfd)
			if c.want == nil {
				h.noEntry()
				return
			}
			_, m, o := h.entry()
			if m.Verified || m.HostPID != int64(cmd.Process.Pid) || m.Comm != "name" || m.Cgroup != "" {
				t.Errorf("meta = %+v, want the unverified process %d with its name and no cgroup", m, cmd.Process.Pid)
			}
			got := spool.Outcome{Size: o.Size, Suppressed: o.Suppressed, Truncated: o.Truncated, Answered: o.Answered, Provisional: o.Provisional}
			if got != *c.want {
				t.Errorf("outcome %+v, want %+v", o, c.want)
			}
		})
	}
}

// The crashed process was killed, and another one has got its PID.
func TestP1_ProcessWithReusedPIDIsNotIdentified(t *testing.T) {
	requireHost(t)
	crashed, pidfd := startProcess(t, "true")
	must(t, crashed.Wait())
	other, _ := startProcess(t, "sleep", "1000")
	for _, passed := range []*os.File{pidfd, nil} {
		h := install(t)
		h.run(other.Process.Pid, passed)
		if _, m, _ := h.entry(); m.Verified || passed != nil && (m.Cgroup != "" || m.Exe != "" || m.StartTime != 0) {
			t.Errorf("pidfd %v: %+v", passed != nil, m)
		}
	}
}

func TestDumpOfHostProcessIsPassedToPreviousHandler(t *testing.T) {
	requireHost(t)
	h := install(t, func(c *capture.Config) {
		dir := filepath.Dir(c.Spool)
		c.Forward = "|" + dir + "/handler " + dir + "/core %P"
	})
	must(t, os.WriteFile(filepath.Join(h.dir, "handler"), []byte("#!/bin/sh\ncat >$1-$2\n"), 0o700))
	cmd, pidfd := startProcess(t, "sleep", "1000")
	h.run(cmd.Process.Pid, pidfd)
	b, err := os.ReadFile(fmt.Sprintf("%s/core-%d", h.dir, cmd.Process.Pid))
	if err != nil || !bytes.Equal(b, corefiletest.Core(coreSize, 1)) {
		t.Errorf("the previous handler got %d bytes, %v", len(b), err)
	}
	h.noEntry()
}

func TestP5_DumpsBeyondMaxConcurrentAreSuppressed(t *testing.T) {
	h := install(t, func(c *capture.Config) { c.MaxConcurrent = 1 })
	release, ok, err := h.slot()
	if err != nil || !ok {
		t.Fatalf("Slot = %t, %v; want the free slot", ok, err)
	}
	defer release()
	h.run(os.Getpid(), nil)
	if _, _, o := h.entry(); o.Suppressed != spool.ReasonConcurrency {
		t.Errorf("outcome = %+v, want suppressed with ReasonConcurrency", o)
	}
}

// An overloaded node may give corepipe no CPU until the deadline has passed.
func TestCrashIsRecordedAfterTheDeadline(t *testing.T) {
	t.Setenv(lateEnv, "true")
	h := install(t)
	h.run(os.Getpid(), nil)
	if _, _, o := h.entry(); o.Suppressed != spool.ReasonDeadline {
		t.Errorf("outcome = %+v, want suppressed with ReasonDeadline", o)
	}
}

func TestP17_DumpWithoutSpaceForAnEntryIsCounted(t *testing.T) {
	h := install(t, func(c *capture.Config) { c.MaxEntries = 1 })
	w, err := h.spool.Create("1-1-1-1")
	must(t, err)
	defer w.Close()
	h.run(os.Getpid(), nil)
	if n, err := h.spool.ResetLost(); err != nil || n != 1 {
		t.Errorf("%d lost dumps, %v", n, err)
	}
}

func TestMissingConfigIsLogged(t *testing.T) {
	required.Root(t, "needs root to write to the kernel log")
	log, err := os.OpenFile("/dev/kmsg", os.O_RDWR|unix.O_NONBLOCK, 0)
	if err != nil {
		required.Missing(t, "the kernel log is not accessible: "+err.Error())
	}
	defer log.Close()
	_, err = log.Seek(0, io.SeekEnd)
	must(t, err)
	h := install(t)
	must(t, os.Remove(filepath.Join(h.dir, capture.ConfigFile)))
	h.run(os.Getpid(), nil)
	want := fmt.Sprintf("corepipe: dump of process %d is lost", os.Getpid())
	h.eventually("the kernel log has a line", func() bool {
		b := make([]byte, 8192)
		n, err := unix.Read(int(log.Fd()), b)
		if err != nil && !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EPIPE) {
			t.Fatal(err)
		}
		return strings.Contains(string(b[:max(0, n)]), want)
	})
}
