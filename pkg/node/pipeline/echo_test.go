// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"encoding/json"
	"testing"
	"time"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
)

// launcher is the process of fixture.begin.
var launcher = spool.ProcessID{HostPID: 42, StartTime: 7}

// stackOf returns the report of a SIGSEGV with the functions.
func stackOf(functions ...string) *stacktrace.Report {
	r := &stacktrace.Report{Stacks: []stacktrace.Stack{{Count: 1}}}
	r.Crash.Signal = 11
	for _, name := range append(functions, "run", "main", "_start") {
		r.Stacks[0].Frames = append(r.Stacks[0].Frames, stacktrace.Frame{Function: name, Module: "a"})
	}
	return r
}

// handle handles a crash, and returns its second decision and whether its record is an echo.
func (f *fixture) handle(t *testing.T, r *stacktrace.Report, change func(*spool.Meta)) (d capture.Decision, echo bool) {
	t.Helper()
	w, crash := f.begin(t)
	change(&crash.Meta)
	f.Decide(t.Context(), crash)
	data, err := json.Marshal(r)
	must(t, err)
	must(t, w.WriteFile(spool.TraceFile, data))
	d = f.Traced(t.Context(), crash)
	c, err := publish.Load(f.end(t, w, crash, outcomeOf(d)))
	must(t, err)
	return d, c.PodCrash().Spec.Process.Echo
}

func asChild(m *spool.Meta) {
	m.HostPID = 43
	m.Parent = launcher
}

func asLauncher(*spool.Meta) {}

func TestOnlyAParentThatRepeatsTheSignalIsAnEcho(t *testing.T) {
	fault := stackOf("kill")
	fault.Crash.Fault = true
	foreign := stackOf("kill")
	foreign.Crash.Foreign = true
	for name, tc := range map[string]struct {
		child  func(*spool.Meta)
		parent *stacktrace.Report
		want   bool
	}{
		"npm":                   {nil, stackOf("kill", "uv_kill"), true},
		"PyInstaller":           {nil, stackOf("", "raise"), true},
		"signal only in a core": {func(m *spool.Meta) { m.Signal = 0 }, stackOf("kill"), true},
		"own assertion":         {nil, stackOf("", "raise", "abort", "__assert_fail"), false},
		"own crash handler":     {nil, stackOf("raise", "handler", stacktrace.SignalFrame), false},
		"own fault":             {nil, fault, false},
		"sent by another":       {nil, foreign, false},
		"stack without names":   {nil, stackOf("", ""), false},
		"another signal":        {func(m *spool.Meta) { m.Signal = 6 }, stackOf("kill"), false},
		"reused process ID":     {func(m *spool.Meta) { m.Parent.StartTime++ }, stackOf("kill"), false},
		"unknown parent":        {func(m *spool.Meta) { m.Parent = spool.ProcessID{} }, stackOf("kill"), false},
	} {
		f := newFixture(t)
		_, child := f.handle(t, stackOf("parse"), func(m *spool.Meta) {
			if asChild(m); tc.child != nil {
				tc.child(m)
			}
		})
		if d, echo := f.handle(t, tc.parent, asLauncher); child || echo != tc.want || d.Action != capture.Keep {
			t.Errorf("%s: the child is an echo: %t, the parent: %t with %+v; want false, and %t with a dump", name, child, echo, d, tc.want)
		}
	}
}

func TestSignalLongAfterTheChildIsNoEcho(t *testing.T) {
	f := newFixture(t)
	f.echoes.add(&spool.Meta{Verified: true, Parent: launcher}, 11, time.Now().Add(-echoTime))
	if _, echo := f.handle(t, stackOf("kill"), asLauncher); echo {
		t.Error("the process is an echo, want a crash")
	}
}

func TestEchoesLeaveHalfOfTheLimitToCrashes(t *testing.T) {
	f := newFixture(t) // with 10 dumps in an hour
	for i := range 8 {
		if d, _ := f.handle(t, stackOf("parse"), asChild); d.Action != capture.Keep {
			t.Errorf("child %d: %+v, want a dump", i, d)
		}
		if d, echo := f.handle(t, stackOf("kill"), asLauncher); !echo || (d.Action == capture.Keep) != (i < 2) {
			t.Errorf("launcher %d: echo %t, %+v; want an echo, with a dump only for the first two", i, echo, d)
		}
	}
	if c := f.admitter.Counts(checkoutPod); c.Kept != 10 || c.Suppressed != 6 {
		t.Errorf("%+v, want 10 kept and 6 suppressed dumps", c)
	}
}
