// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/selfcheck"
	"example.io/coredump/pkg/node/capture/snapshotrequest"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/kerneltest"
)

// request is a request for a snapshot of the container of newHost.
var request = &capture.Snapshot{PodUID: "0d5f3b5c", Value: "app", ContainerID: strings.Repeat("c0", 32)}

// snapshot takes a snapshot of a program, about which the node handler makes a decision.
func (h *host) snapshot(d capture.Decision) {
	h.t.Helper()
	d.Snapshot = request
	n, _ := h.nodeHandler(d)
	close(n.proceed)
	must(h.t, h.crashTest(filepath.Join(h.dir, corepipeName)).Run(h.t.Context()))
	if c := h.receive(n.requests); !c.Test || c.Entry != "" {
		h.t.Errorf("got the request %+v, want that of a test crash", c)
	}
	h.eventually("the snapshot has ended", func() bool {
		state, err := snapshotrequest.Load(h.spool, request.PodUID)
		must(h.t, err)
		if state.Problem != "" {
			h.t.Fatalf("the snapshot failed: %s", state.Problem)
		}
		return state.Ended && state.Value == request.Value
	})
}

func TestLimitsApplyToTheCoreOfASnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		decision              capture.Decision
		truncated, suppressed spool.Reason
		stacks                bool
	}{
		"size":    {capture.Decision{Action: capture.Keep, MaxSize: 2 << 20}, spool.ReasonTooLarge, "", true},
		"rate":    {capture.Decision{Action: capture.Drop, Reason: spool.ReasonRateLimit}, "", spool.ReasonRateLimit, true},
		"opt-out": {capture.Decision{Action: capture.Drop, Reason: spool.ReasonOptedOut}, "", spool.ReasonOptedOut, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.installScript("echo {}")
			h.start("random 8")
			h.snapshot(c.decision)
			e, _, o := h.entry()
			if o.Truncated != c.truncated || o.Suppressed != c.suppressed || o.Size > 2<<20 || e.Has(spool.CoreFile) != (c.suppressed == "") {
				t.Errorf("got %+v, want a core that is truncated for %q or suppressed for %q", o, c.truncated, c.suppressed)
			}
			if got := e.Has(spool.TraceFile); got != c.stacks {
				t.Errorf("the entry has stack traces: %t, want %t", got, c.stacks)
			}
		})
	}
}

func TestTestCrashTakesSnapshotOfRunningProcess(t *testing.T) {
	h := newHost(t)
	v := h.start("random 8")
	h.snapshot(capture.Decision{Action: capture.Keep})
	e, m, o := h.entry()
	if !m.Snapshot || m.Signal != 0 || !m.Verified || m.HostPID != int64(v.cmd.Process.Pid) || o.Truncated != "" {
		t.Errorf("meta = %+v, outcome = %+v; want a complete snapshot of the verified process %d, without signal",
			m, o, v.cmd.Process.Pid)
	}
	checkMemory(t, e, v.addr, 8)
	if err := v.cmd.Process.Signal(syscall.Signal(0)); err != nil {
		t.Errorf("the process has ended: %v", err)
	}
	v.crash()
	if signal := v.wait(); signal != unix.SIGSEGV {
		t.Errorf("the process ended with %v", signal)
	}
}

func TestP25_CrashOfPodCannotRequestSnapshot(t *testing.T) {
	h := newHost(t)
	must(t, h.crashTest(filepath.Join(h.dir, corepipeName)).Run(t.Context())) // leaves its files
	n, _ := h.nodeHandler(capture.Decision{Action: capture.Keep, Snapshot: request})
	close(n.proceed)
	cmd := exec.Command(filepath.Join(h.dir, corepipeName), selfcheck.Argument) // like the child of the node handler, except for its standard input
	kerneltest.StartIn(t, h.cgroup, cmd)
	kerneltest.Crash(t, cmd)
	if c := h.receive(n.requests); c.Test {
		t.Error("the crash of a pod counts as a test crash")
	}
	if _, m, o := h.entry(); m.Snapshot || o.Suppressed != "" {
		t.Errorf("meta = %+v, outcome = %+v; want a kept crash, and no snapshot", m, o)
	}
	if _, err := os.Stat(filepath.Join(h.spool.Path(), "snapshots")); err == nil {
		t.Error("corepipe has begun a snapshot")
	}
}

func TestTestCrashReadsHeapProfile(t *testing.T) {
	const profile = `{"bytes":7}`
	h := newHost(t)
	h.installScript(`[ "$1" = --heap ] && echo '` + profile + `'`)
	h.start("random 8")
	n, _ := h.nodeHandler(capture.Decision{Action: capture.Drop, HeapOf: containerID})
	close(n.proceed)
	must(t, h.crashTest(filepath.Join(h.dir, corepipeName)).Run(t.Context()))
	h.receive(n.requests)
	if got := h.receive(n.requests).Heap; got == nil || got.ContainerID != containerID || string(got.Profile) != profile {
		t.Errorf("the second request contains %+v, want the profile %s of the container", got, profile)
	}
	h.noEntry()
}

func TestSnapshotReadsTheHeapOutsideItsPause(t *testing.T) {
	h := newHost(t)
	v := h.start("random 8")
	// The heap is the ID of the process that has stopped the program, or 0.
	h.installScript(fmt.Sprintf(`if [ "$1" = --heap ]; then sed -n 's/^TracerPid:.//p' /proc/%d/status
		else echo '{"stacks":[]}'; fi`, v.cmd.Process.Pid))
	h.snapshot(capture.Decision{Action: capture.Keep})
	e, _, _ := h.entry()
	got, err := e.ReadFile(spool.TraceFile, 1<<10)
	if !strings.Contains(string(got), `"heap":0,`) || !strings.Contains(string(got), `"stacks":[]`) {
		t.Errorf("the report is %s, %v; want the stacks, and the heap of a running process", got, err)
	}
}
