// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
)

// installCorestack compiles corestack into the directory of corepipe.
func (h *host) installCorestack() {
	h.t.Helper()
	build := exec.Command("go", "build", "-o", corestack.PathFor(filepath.Join(h.dir, corepipeName)), "../corestack")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		h.t.Fatalf("build corestack: %v: %s", err, out)
	}
}

// installScript installs a shell script instead of corestack.
func (h *host) installScript(text string) {
	h.t.Helper()
	must(h.t, os.WriteFile(corestack.PathFor(filepath.Join(h.dir, corepipeName)), []byte("#!/bin/sh\n"+text+"\n"), 0o700))
}

// checkTrace reports an error unless the entry contains the stack of the function that crashed.
func checkTrace(t *testing.T, e *spool.Entry) {
	t.Helper()
	checkTraceHas(t, e, "kerneltest.Segfault")
}

// checkTraceHas reports each function that is in no stack of the entry.
func checkTraceHas(t *testing.T, e *spool.Entry, functions ...string) {
	t.Helper()
	b, err := e.ReadFile(spool.TraceFile, corestack.MaxOutput)
	must(t, err)
	var r stacktrace.Report
	must(t, json.Unmarshal(b, &r))
	for _, function := range functions {
		isIt := func(f stacktrace.Frame) bool { return strings.HasSuffix(f.Function, function) }
		// Another thread can receive the signal.
		if !slices.ContainsFunc(slices.Concat(r.Stacks, r.Goroutines), func(s stacktrace.Stack) bool { return slices.ContainsFunc(s.Frames, isIt) }) {
			t.Errorf("%s is in none of %d stacks and %d goroutines; problems: %q", function, len(r.Stacks), len(r.Goroutines), r.Problems)
		}
	}
}

// recover finishes the entry of a killed corepipe, as soon as the kernel has released its lock.
func (h *host) recover() {
	h.t.Helper()
	h.eventually("the entry is recovered", func() bool {
		recovered, err := h.spool.Recover()
		must(h.t, err)
		return len(recovered) > 0
	})
}

func TestRepeatIsStoppedByItsStackTrace(t *testing.T) {
	h := newHost(t, func(c *capture.Config) { c.MaxBytes = 0 })
	h.installCorestack()
	n, _ := h.nodeHandler(capture.Decision{Action: capture.Keep, Traces: true})
	n.second = capture.Decision{Action: capture.Drop, Reason: spool.ReasonRepeated}
	close(n.proceed)
	h.crash("zeros 8192")
	h.receive(n.ended)
	e, _, o := h.entry()
	if o.Suppressed != spool.ReasonRepeated || o.Size != 0 {
		t.Errorf("outcome = %+v, want no bytes, suppressed with ReasonRepeated", o)
	}
	t.Logf("held %d µs", o.HoldMicros)
	checkTrace(t, e)
}

func TestKilledCorestackCostsOnlyTheTrace(t *testing.T) {
	h := newHost(t)
	h.installScript("kill -9 $$")
	v := h.crash("random 8")
	e, _, o := h.entry()
	if o.Truncated != "" || o.Suppressed != "" {
		t.Errorf("outcome = %+v, want a complete core", o)
	}
	checkMemory(t, e, v.addr, 8)
	if _, err := e.Open(spool.TraceFile); err == nil {
		t.Error("the entry has an incomplete trace")
	}
}

// corepipe waits for the trace of a small core. The process was released before.
func TestDumpIsCompleteIfCorepipeIsKilledDuringTheTrace(t *testing.T) {
	h := newHost(t, func(c *capture.Config) { c.MaxConcurrent = 1 })
	h.installScript("exec sleep 1000")
	v := h.crash("random 8")
	if _, free, err := h.slot(); free || err != nil {
		t.Errorf("the slot is free before the dump is on the disk: %v", err)
	}
	h.killCorepipe(unix.SIGKILL)
	h.recover()
	e, _, o := h.entry()
	if o.Truncated != "" || o.Suppressed != "" {
		t.Errorf("outcome = %+v, want a complete core", o)
	}
	checkMemory(t, e, v.addr, 8)
}

func TestDroppedDumpHasNoCoreIfCorepipeIsKilledDuringTheTrace(t *testing.T) {
	h := newHost(t)
	h.installScript("kill -9 $PPID")
	n, _ := h.nodeHandler(capture.Decision{Action: capture.Drop, Reason: spool.ReasonRateLimit, Traces: true})
	close(n.proceed)
	h.crash("random 8")
	h.receive(n.ended)
	h.recover()
	e, _, o := h.entry()
	if o.Suppressed != spool.ReasonAbandoned || o.Size != 0 {
		t.Errorf("outcome = %+v, want no bytes, suppressed with ReasonAbandoned", o)
	}
	if _, err := e.OpenCore(); err == nil {
		t.Error("the head of the core looks like a truncated dump")
	}
}

// A pod that crashes all the time must not prevent the dumps of others.
func TestP5_TraceOfDroppedDumpNeedsNoSlot(t *testing.T) {
	h := newHost(t, func(c *capture.Config) { c.MaxConcurrent = 1 })
	h.installScript("exec sleep 1000")
	n, _ := h.nodeHandler(capture.Decision{Action: capture.Drop, Reason: spool.ReasonRateLimit, Traces: true})
	close(n.proceed)
	v := h.start("random 1")
	v.crash()
	h.eventually("only the slot for the trace is in use", func() bool {
		trace, free, err := h.spool.StepSlot("trace", 1)
		must(t, err)
		if free {
			trace()
			return false
		}
		capture, ok, err := h.slot()
		must(t, err)
		if ok {
			capture()
		}
		return ok
	})
	v.wait()
	h.receive(n.ended)
}
