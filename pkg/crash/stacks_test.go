// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
)

// longStack returns n frames with names and paths of the given length.
func longStack(n, length int) []stacktrace.Frame {
	all := make([]stacktrace.Frame, n)
	for i := range all {
		all[i] = stacktrace.Frame{
			Function: fmt.Sprintf("f%d%s", i, strings.Repeat("x", length)), File: "/src/" + strings.Repeat("y", length), Line: i + 1,
			Language: stacktrace.C, Address: 0x55d0c8a3ff2c, Module: "/app/" + strings.Repeat("z", length), Offset: 0x1f2c, BuildID: id,
		}
	}
	return all
}

func report(crashed int, others ...int) *stacktrace.Report {
	r := &stacktrace.Report{Fault: true, Stacks: []stacktrace.Stack{{Count: 1, IDs: []int64{9}, Frames: longStack(crashed, 1)}}}
	for i, n := range others {
		r.Stacks = append(r.Stacks, stacktrace.Stack{Count: 20, IDs: []int64{int64(i)}, Frames: longStack(n, 1)})
	}
	return r
}

func TestSummaryContainsStacksOfAllThreads(t *testing.T) {
	s := Summary(serverCrash(), report(3, 2))
	if s.Text != "null pointer, field at offset 8 in f0x (y:1), called from f1x (y:2)" || len(s.Frames) != 3 || s.Others != nil {
		t.Errorf("Summary = %+v, want a null pointer in f0x called from f1x, 3 frames and no Others", s)
	}
	if len(s.Stacks) != 1 || s.Stacks[0].Count != 20 || s.Stacks[0].Frames[1].Function != "f1x" {
		t.Errorf("Stacks = %+v, want one of 20 threads, with f1x in frame 1", s.Stacks)
	}
	if want := []string{"#0  f0x at /src/y:1", "#1  f1x at /src/y:2", "#2  f2x at /src/y:3"}; !slices.Equal(s.Trace, want) {
		t.Errorf("%q, want %q", s.Trace, want)
	}
}

func TestSummaryContainsProblems(t *testing.T) {
	r := report(3)
	r.Problems = []string{"Go: version 1.99 of Go is not supported\n", strings.Repeat("x", 1000), "", "", "", ""}
	got := Summary(serverCrash(), r).Problems
	if len(got) != v1alpha1.MaxProblems || got[0] != `Go: version 1.99 of Go is not supported\n` || len(got[1]) > maxProblem {
		t.Errorf("Problems = %q, want %d, with escaped line breaks and at most %d bytes each",
			got, v1alpha1.MaxProblems, maxProblem)
	}
}

func TestDeepStackKeepsBothEnds(t *testing.T) {
	r := report(1000)
	r.Stacks[0].Frames[500].Omitted = 5000 // by the tracer
	for i := range r.Stacks[0].Frames {
		f := &r.Stacks[0].Frames[i]
		*f = stacktrace.Frame{Function: f.Function, Omitted: f.Omitted}
	}
	s := Summary(serverCrash(), r)
	if len(s.Frames) != v1alpha1.MaxFrames || s.Frames[63].Omitted != 5920 || s.Frames[64].Function != "f984x" {
		t.Errorf("%d frames, %+v", len(s.Frames), s.Frames[60:66])
	}
	if r.Stacks[0].Frames[63].Omitted != 0 {
		t.Error("the report was changed")
	}
}

// The functions that report a panic have long names and paths. They must not displace the program.
func TestShortenedStackKeepsTheProgram(t *testing.T) {
	r := report(40)
	r.Fault = false
	for i := range r.Stacks[0].Frames[:30] {
		f := &r.Stacks[0].Frames[i]
		f.File = "/rustc/" + strings.Repeat("y", 240)
		f.Function = "core::" + strings.Repeat("x", 150)
	}
	info := serverCrash()
	info.Signal = 6
	info.Code = -6
	info.HasAddress = false
	info.Fault = false
	s := Summary(info, r)
	if len(s.Frames) > 30 || s.Text != "abort in f30x (y:31), called from f31x (y:32)" || text.CrashedIn(s) != "f30x (y:31)" {
		t.Errorf("text %q, crashed in %q; want an abort in f30x called from f31x, and at most 30 frames:\n%s",
			s.Text, text.CrashedIn(s), strings.Join(s.Trace, "\n"))
	}
	r.Stacks[0].Frames[30].Function = "other"
	if Summary(info, r).Signature == s.Signature {
		t.Error("different bugs have the same signature")
	}
}

// Goroutines wait in many functions of the runtime, and some belong to the runtime.
func TestStacksOfGoroutinesShowTheProgram(t *testing.T) {
	idle := longStack(v1alpha1.MaxStackFrames+2, 1)
	for i := range idle {
		idle[i].Language = stacktrace.Go
		idle[i].Function = "runtime.f" + fmt.Sprint(i)
	}
	waiting := slices.Clone(idle)
	waiting[v1alpha1.MaxStackFrames].Function = "main.transfer"
	r := report(1)
	r.Goroutines = []stacktrace.Stack{{Count: 1, IDs: []int64{2}, Frames: idle}, {Count: 1, IDs: []int64{1}, Frames: waiting}}
	s := Summary(serverCrash(), r).Stacks
	if len(s) != 2 || s[0].ThreadIDs[0] != 1 || s[0].Frames[1].Function != "main.transfer" || s[0].Frames[0].Omitted != v1alpha1.MaxStackFrames-1 {
		t.Errorf("Stacks = %+v, want 2, first goroutine 1 with main.transfer after the omitted frames", s)
	}
}

func TestStacksHaveLimitedSize(t *testing.T) {
	r := &stacktrace.Report{Stacks: []stacktrace.Stack{{Count: 1, Frames: longStack(300, 1000)}}}
	for range 100 {
		r.Stacks = append(r.Stacks, stacktrace.Stack{Count: 1, Frames: longStack(300, 1000)})
	}
	s := Summary(serverCrash(), r)
	b, err := json.Marshal(s)
	if err != nil || len(b) > 16<<10 || len(s.Frames) < 2 {
		t.Errorf("%d bytes with %d frames, %v", len(b), len(s.Frames), err)
	}
}

func TestStacksAsText(t *testing.T) {
	r := report(1, 1)
	r.Goroutines = []stacktrace.Stack{{Count: 2, IDs: []int64{7, 8}, State: "chan receive", Frames: longStack(1, 1)}}
	want := `Crashing thread 9:
#0  f0x at /src/y:1

Threads 0 and 19 more:
#0  f0x at /src/y:1

Goroutines 7 8 (chan receive):
#0  f0x at /src/y:1

`
	if got := text.Report(r); got != want {
		t.Errorf("text.Report returned:\n%s\nwant:\n%s", got, want)
	}
}
