// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

// finished returns the summary that a node stores, and checks its limits.
func finished(t *testing.T, r *stacktrace.Report, trace *logtrace.Trace) *v1alpha1.CrashSummary {
	t.Helper()
	s := Summary(r.Crash, r)
	c := &v1alpha1.PodCrash{Status: v1alpha1.PodCrashStatus{Summary: s}}
	c.Spec.Process = v1alpha1.Process{Executable: r.Crash.Executable, SignalName: corefile.SignalName(int(r.Crash.Signal))}
	Finish(c, r.Crash, r, trace)
	b, _ := json.Marshal(s)
	if len(b) > maxSummary+1<<10 || len(s.Frames) > v1alpha1.MaxFrames || len(s.Stacks) > v1alpha1.MaxStacks {
		t.Errorf("the summary exceeds a limit with %d bytes, %d frames and %d stacks", len(b), len(s.Frames), len(s.Stacks))
	}
	return s
}

// largeCrash is the report of a packaged program, with the group that release 0.5.0 has stored.
type largeCrash struct {
	Report *stacktrace.Report
	Group  *v1alpha1.CrashGroupKey
}

// largeCrashes returns a SIGBUS of Debian's PyTorch in a full /dev/shm, and an abort of
// conda-forge's pyarrow while Python exits.
func largeCrashes(t *testing.T) (torch, arrow *largeCrash) {
	t.Helper()
	all := stacktest.RecordingsIn[largeCrash](t, "testdata/large")
	return all["testdata/large/torch"], all["testdata/large/arrow"]
}

func TestShortenedRecordStaysInItsGroup(t *testing.T) {
	torch, arrow := largeCrashes(t)
	for _, c := range []*largeCrash{torch, arrow} {
		c.Group.Rule = int32(frames.Current) // the signatures must stay
		if s := finished(t, c.Report, nil); !reflect.DeepEqual(s.Group, c.Group) {
			t.Errorf("%s has the group %+v, want %+v", s.Text, s.Group, c.Group)
		}
	}
}

// The libraries between a fault and the program are a part of the group, but only those in the
// frames that release 0.5.0 has kept.
func TestAddedFramesDoNotChangeTheGroup(t *testing.T) {
	group := func(faulty string) string {
		stack := slices.Repeat([]stacktrace.Frame{{Address: 1, Module: "/usr/lib/libouter.so"}}, 60)
		stack[20] = stacktrace.Frame{Function: stacktrace.SignalFrame, Signal: "SIGSEGV"}
		stack[21].Module = faulty
		stack[59] = stacktrace.Frame{Function: "parse", File: "/src/parse.c"}
		return finished(t, &stacktrace.Report{Crash: serverCrash(), Stacks: []stacktrace.Stack{{Frames: stack}}}, nil).Group.Signature
	}
	if got, want := group("/usr/lib/libinner.so"), group("/usr/lib/libouter.so"); got != want {
		t.Errorf("the library of the fault changes the group from %s to %s", want, got)
	}
}

func TestShortenedRecordKeepsTheFault(t *testing.T) {
	torch, _ := largeCrashes(t)
	s := finished(t, torch.Report, nil)
	if _, i, found := Fault("SIGBUS", s); !found || !strings.Contains(s.Frames[i].Module, "libtorch_cpu") {
		t.Errorf("Fault = %d, %t; want a frame in libtorch_cpu of %q", i, found, text.Frames(s.Frames))
	}
	released := Summary(torch.Report.Crash, torch.Report)
	if _, i, found := Fault("SIGBUS", released); found {
		t.Errorf("Fault = %d, want none, because it is omitted in %q", i, text.Frames(released.Frames))
	}
}

func TestInlinedFaultKeepsItsModule(t *testing.T) {
	stack := slices.Repeat([]stacktrace.Frame{{Function: "f", Module: "/lib/libc.so.6"}}, 200)
	stack[20] = stacktrace.Frame{Function: stacktrace.SignalFrame, Signal: "SIGSEGV"}
	stack[21] = stacktrace.Frame{Function: "std::copy", Inlined: true}
	stack[22] = stack[21]
	stack[23].Module = "/lib/libm.so.6"
	stack[100] = stacktrace.Frame{Function: "parse", File: "/src/parse.c"}
	s := finished(t, &stacktrace.Report{Crash: serverCrash(), Stacks: []stacktrace.Stack{{Frames: stack}}}, nil)
	const want = "#21 std::copy\n... 1 frames omitted ...\n#23 f from /lib/libm.so.6"
	if got := strings.Join(text.Frames(s.Frames), "\n"); !strings.Contains(got, want) {
		t.Errorf("the stack lacks %q:\n%s", want, got)
	}
}

func TestShortenedRecordKeepsTheMainThread(t *testing.T) {
	_, arrow := largeCrashes(t)
	s := finished(t, arrow.Report, nil)
	if !strings.Contains(fmt.Sprint(s.Stacks), "Py_FinalizeEx") || !strings.Contains(fmt.Sprint(s.Problems), "stacks.txt") {
		t.Errorf("got the stacks %v and the problems %q, want Py_FinalizeEx and stacks.txt", s.Stacks, s.Problems)
	}
}

func TestOrderOfShortening(t *testing.T) {
	for _, c := range []struct {
		name                   string
		frames, threads        int
		trace, modules, stacks int
		omitted                string
	}{
		{"nothing", 8, 0, 8, 32, 0, ""},
		{"trace", 26, 0, shortTrace, 32, 0, ""},
		{"modules", 34, 0, shortTrace, 2, 0, "some libraries"},
		{"frames", 8, 8, shortTrace, 2, 8, "some frames, some libraries"},
		{"threads", 34, 20, shortTrace, 2, 3, "some frames, some libraries, 17 stacks"},
	} {
		stack := longStack(c.frames, 50)
		r := &stacktrace.Report{Crash: serverCrash(), Stacks: []stacktrace.Stack{{Count: 1, IDs: []int64{99}, Frames: stack}}}
		for i := range v1alpha1.MaxModules - 2 {
			r.Crash.Modules = append(r.Crash.Modules, corefile.Module{Path: fmt.Sprintf("/usr/lib/libunused%d.so", i), BuildID: id})
		}
		r.Crash.Modules = append(r.Crash.Modules, corefile.Module{Path: stack[0].Module})
		for tid := int64(c.threads); tid > 0; tid-- { // the main thread is the last one
			r.Stacks = append(r.Stacks, stacktrace.Stack{Count: 1, IDs: []int64{tid}, Frames: longStack(10, 1)})
			if tid == 2 || tid == 3 {
				r.Stacks[len(r.Stacks)-1].Wait = mutexOf(5 - tid)
				r.Deadlock = append(r.Deadlock, tid)
			}
		}
		s := finished(t, r, nil)
		_, omitted, _ := strings.Cut(fmt.Sprint(s.Problems), "omitted: ")
		omitted, _, _ = strings.Cut(omitted, ")")
		if len(s.Trace) != c.trace || len(s.Modules) != c.modules || len(s.Stacks) != c.stacks || omitted != c.omitted {
			t.Errorf("got %d lines of trace, %d modules, %d stacks and %q, want %+v", len(s.Trace), len(s.Modules), len(s.Stacks), omitted, c)
		}
		for tid := range int64(min(c.threads, 3)) {
			if !slices.ContainsFunc(s.Stacks, func(s v1alpha1.ThreadStack) bool { return s.ThreadIDs[0] == tid+1 }) {
				t.Errorf("%s: thread %d is missing, although it is the main thread or deadlocked", c.name, tid+1)
			}
		}
	}
}

func TestHugeReportSaysThatItIsShortened(t *testing.T) {
	r := &stacktrace.Report{Crash: serverCrash(), Problems: []string{"a", "b", "c", "d"}}
	r.Stacks = slices.Repeat([]stacktrace.Stack{{Count: 1, Frames: longStack(100, 300)}}, 20)
	got := finished(t, r, nil).Problems
	if last := got[len(got)-1]; len(got) != v1alpha1.MaxProblems || len(last) > maxProblem || !strings.Contains(last, "19 stacks") {
		t.Errorf("Problems = %q, want 4, and the last one within its limit and with 19 stacks", got)
	}
}

func TestFinishKeepsTheTraceOfTheLog(t *testing.T) {
	r := report(30)
	r.Crash = serverCrash()
	r.DotNet = r.Stacks[0].Frames[0].Module
	s := finished(t, r, &logtrace.Trace{Language: stacktrace.DotNet, Error: "Failure", Frames: []stacktrace.Frame{
		{Function: "Shop.Pay", Language: stacktrace.DotNet},
	}})
	if s.Text != "Failure in Shop.Pay" || len(s.Stacks) != 1 || Depth(s.Stacks[0].Frames) != 30 {
		t.Errorf("got %q with the stacks %+v, want Failure in Shop.Pay, and a native stack with the depth 30", s.Text, s.Stacks)
	}
}
