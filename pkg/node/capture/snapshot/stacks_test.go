// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/process"
	"example.io/coredump/pkg/node/capture/snapshot"
	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
)

// checkStacks checks that all threads of the core have one of the functions in their stacks.
func (s taken) checkStacks(t *testing.T, threads int, functions ...string) {
	t.Helper()
	report, err := tracer.Trace(stacktest.Files(t, s.path))
	must(t, err)
	for _, stack := range report.Stacks {
		threads -= stack.Count
		if !slices.ContainsFunc(stack.Frames, func(f stacktrace.Frame) bool { return slices.Contains(functions, f.Function) }) {
			t.Errorf("a stack contains none of the functions %v: %+v", functions, stack.Frames)
		}
	}
	if threads != 0 {
		t.Errorf("the stacks of %d threads are missing", threads)
	}
}

func TestCoreHasTheStacksOfAllThreads(t *testing.T) {
	p := start(t, compile(t, "program.c"), "64")
	for limit, cut := range map[int64]error{0: nil, 4 << 20: snapshot.ErrLimit} {
		s := p.take(t, snapshottest.Options{Limit: limit, Exact: true})
		p.running(t)
		if s.Cut != cut || s.Inexact || cut != nil && s.Size > limit || s.core.Header().PromisedSize != s.PromisedSize {
			t.Errorf("limit %d: got %+v, want an exact core that is cut because of: %v", limit, s.Result.Result, cut)
		}
		s.checkStacks(t, 9, "main", "work", "wait_for_children", "rewrite")
	}
}

func TestCutCoreHasNoZerosForMissingMemory(t *testing.T) {
	p := start(t, compile(t, "kinds.c"), t.TempDir())
	p.order(t, "fill")
	p.waitFor(t, "State", "S")
	full := errors.New("the disk is full")
	s := p.take(t, snapshottest.Options{Check: func() error { return full }})
	if s.Cut != full || s.Size >= s.PromisedSize {
		t.Errorf("got %+v, want a core that is cut because %v", s.Result.Result, full)
	}
	s.compareWith(t, p)
}

func TestProcessThatEndsDuringTheCopyKeepsItsStacks(t *testing.T) {
	program := compile(t, "kinds.c")
	for name, end := range map[string]func(*target){
		"kill": (*target).stop,
		"exec": func(p *target) { _, _ = io.WriteString(p.in, "exec\n"); p.expect(t, "ready") },
	} {
		p := start(t, program, t.TempDir())
		p.order(t, "fill")
		p.waitFor(t, "State", "S") // a stack that changes after the first stop does not match its registers
		s := p.take(t, duringCopy(func() { end(p) }))
		if !errors.Is(s.Cut, snapshot.ErrGone) || !s.Inexact || s.AfterStacks != 0 || s.Size >= s.PromisedSize {
			t.Errorf("%s: got %+v, want a cut core of the first stop", name, s.Result.Result)
		}
		s.checkStacks(t, 1, "main")
	}
}

func TestProgramContinuesIfCorestackHangs(t *testing.T) {
	p := start(t, compile(t, "program.c"))
	running, err := process.OpenRunning(p.Process.Pid)
	must(t, err)
	defer running.Close()
	s, err := snapshot.Begin(t.Context(), running, func(context.Context, corestack.Source) ([]byte, error) {
		p.running(t)
		return []byte("{}"), nil
	})
	must(t, err)
	defer s.Close()
	if !strings.Contains(string(s.Stacks), `"problems":["the program continued before`) {
		t.Errorf("got the stacks %s, want a problem that says that they are not from the stop", s.Stacks)
	}
}

// The spool drops what is reported from the page cache.
func TestCopyIsReportedOnlyIfTheSecondStopDoesNotChangeIt(t *testing.T) {
	p := start(t, compile(t, "kinds.c"), t.TempDir())
	p.order(t, "fill")
	p.waitFor(t, "State", "S")
	reported := func(exact bool) bool {
		var last int64
		s := p.take(t, snapshottest.Options{Exact: exact, Copied: func(size int64) { last = size }})
		return last > s.Size/2
	}
	if reported(false) {
		t.Error("the copy of a small process is reported, want it left in the cache")
	}
	snapshot.TreatAllAsLarge(t)
	if reported(true) {
		t.Error("the copy for an exact core is reported, want it left in the cache")
	}
	if !reported(false) {
		t.Error("the copy of a large process is not reported, want most of its bytes")
	}
}
