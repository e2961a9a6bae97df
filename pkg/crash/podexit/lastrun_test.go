// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"testing"
	"time"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

func TestLastRunOfALoopIsNoErrorDuringAStop(t *testing.T) {
	run := func(length time.Duration, err string, functions ...string) *Evidence {
		e := &Evidence{Status: &Status{Role: Role{Always: true}}, Log: &Log{Trace: &logtrace.Trace{Error: err}}}
		e.Code = 1
		e.Finished = time.Unix(100_000, 0)
		e.Started = e.Finished.Add(-length)
		for _, name := range functions {
			e.Log.Trace.Frames = append(e.Log.Trace.Frames, stacktrace.Frame{Function: name})
		}
		return e
	}
	previous := run(time.Second, "KeyError", "get", "read", "load", "main").Past(Verdict{})
	for name, test := range map[string]struct {
		previous   Past
		last       *Evidence
		duringStop bool
	}{
		"same error":     {previous, run(time.Second, "KeyError", "get", "read", "load", "main"), false},
		"first run":      {Past{}, run(time.Second, "KeyError", "get", "read", "load", "main"), true},
		"another error":  {previous, run(time.Second, "OSError", "get", "read", "load", "main"), true},
		"another caller": {previous, run(time.Second, "KeyError", "get", "read", "load", "flush"), true},
		"much later":     {previous, run(crash.LoopEndsAfter, "KeyError", "get", "read", "load", "main"), true},
	} {
		e := test.last
		e.Others.Previous = test.previous
		e.Status.Requested, e.Status.Deleting, e.Status.Principal, e.Status.DeletedBefore = true, true, true, true
		if got, want := Judge(e, e.Finished), (Verdict{DuringStop: test.duringStop}); got != want {
			t.Errorf("%s: the verdict is %+v, want %+v", name, got, want)
		}
	}
}
