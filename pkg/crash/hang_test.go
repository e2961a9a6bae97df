// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/hang"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
)

// waiting returns the stack of threads that wait in a function.
func waiting(function string, w stacktrace.Wait, ids ...int64) stacktrace.Stack {
	return stacktrace.Stack{Count: len(ids), IDs: ids, Wait: w, Frames: []stacktrace.Frame{{Function: function, File: "/src/bank.cc", Line: 31}}}
}

func mutexOf(owner int64) stacktrace.Wait {
	return stacktrace.Wait{For: stacktrace.WaitMutex, Owner: owner}
}

func TestHangNamesThreadsAndFunctions(t *testing.T) {
	watchdog := corefile.CrashInfo{Signal: 6, Comm: "server"}
	snapshot := corefile.CrashInfo{Threads: 1, Comm: "server"}
	foreign := corefile.CrashInfo{Signal: 6, Foreign: true}
	running := stacktrace.Wait{Running: true}
	idle := stacktrace.Wait{For: "an event"}
	pair := []stacktrace.Stack{waiting("watch", running, 1), waiting("transfer", mutexOf(3), 2), waiting("audit", mutexOf(2), 3)}
	var ring []stacktrace.Stack
	for id := range int64(6) {
		ring = append(ring, waiting("eat", mutexOf((id+1)%6+1), id+1))
	}
	names := map[int64]string{1: "server", 2: "worker", 3: "server"}
	for _, c := range []struct {
		want   string
		info   corefile.CrashInfo
		report stacktrace.Report
	}{
		{
			"Deadlock: thread 2 (worker) waits in transfer (bank.cc:31) for a mutex held by thread 3, which waits in audit (bank.cc:31) for a mutex held by thread 2 (worker)",
			watchdog, stacktrace.Report{Stacks: pair, Deadlock: []int64{2, 3}, Names: names},
		},
		{
			"Deadlock: thread 1 waits in eat (bank.cc:31) for a mutex held by thread 2, which waits in eat (bank.cc:31) for a mutex held by thread 3, " +
				"which waits in eat (bank.cc:31) for a mutex held by thread 4, which waits in eat (bank.cc:31) for a mutex held by thread 5, and so on: 6 threads wait for each other",
			snapshot, stacktrace.Report{Stacks: ring, Deadlock: []int64{1, 2, 3, 4, 5, 6}},
		},
		// Waiting is normal in a program that ends itself.
		{"", watchdog, stacktrace.Report{Stacks: []stacktrace.Stack{waiting("main", running, 1), waiting("get", mutexOf(1), 2)}}},
		{
			"2 threads wait in get (bank.cc:31) for a mutex held by thread 1, which runs in main (bank.cc:31)",
			foreign, stacktrace.Report{Stacks: []stacktrace.Stack{waiting("main", running, 1), waiting("get", mutexOf(1), 2, 3)}},
		},
		{
			"3 goroutines wait in watch (bank.cc:31) for sync.Mutex.Lock", snapshot,
			stacktrace.Report{Goroutines: []stacktrace.Stack{{Count: 3, State: "sync.Mutex.Lock", Frames: pair[0].Frames}}},
		},
		{
			"4 threads wait in a (bank.cc:31) and in b (bank.cc:31) and in c (bank.cc:31) and elsewhere for a mutex. Only thread 5 runs, in retry (bank.cc:31)", snapshot,
			stacktrace.Report{Stacks: []stacktrace.Stack{
				waiting("a", mutexOf(0), 1), waiting("b", mutexOf(0), 2), waiting("c", mutexOf(0), 3), waiting("d", mutexOf(0), 4), waiting("retry", running, 5),
			}},
		},
		{"Deadlock: thread 7 ", snapshot, stacktrace.Report{Deadlock: []int64{7}}}, // its stack exceeds a limit
		{"Only thread 1 runs, in retry (bank.cc:31)", snapshot, stacktrace.Report{Stacks: []stacktrace.Stack{waiting("retry", running, 1), waiting("poll", idle, 2, 3)}}},
		{"2 threads run in retry (bank.cc:31)", snapshot, stacktrace.Report{Stacks: []stacktrace.Stack{waiting("retry", running, 1), waiting("retry", running, 2)}}},
		{"1 thread runs in retry (bank.cc:31)", snapshot, stacktrace.Report{Stacks: []stacktrace.Stack{waiting("retry", running, 1), waiting("retry", stacktrace.Wait{}, 2)}}},
		{"", snapshot, stacktrace.Report{Stacks: []stacktrace.Stack{waiting("poll", idle, 1)}}},
	} {
		c.report.Crash = c.info
		if _, got := text.Hang(&c.report, hang.Find(c.info, &c.report)); got != c.want {
			t.Errorf("%q, must be %q", got, c.want)
		}
	}
}

func TestReportOfSnapshotNamesNoCrashingThread(t *testing.T) {
	r := &stacktrace.Report{Crash: corefile.CrashInfo{Threads: 1}, Stacks: []stacktrace.Stack{waiting("poll", stacktrace.Wait{For: "an event"}, 1)}}
	if got, want := text.Report(r), "Thread 1 (waiting for an event):\n#0  poll at /src/bank.cc:31\n\n"; got != want {
		t.Errorf("%q, must be %q", got, want)
	}
}

// Waits are new in records. They must not change what identifies a crash.
func TestWaitsDoNotChangeSignature(t *testing.T) {
	r := report(3, 1)
	before := Summary(serverCrash(), r)
	r.Stacks[0].Wait = mutexOf(1)
	r.Deadlock = []int64{1}
	r.Names = map[int64]string{1: "worker"}
	after := Summary(serverCrash(), r)
	if after.Hang == "" || after.Activity == "" {
		t.Errorf("Summary = %+v, want a hang and an activity", after)
	}
	after.Hang = ""
	after.HangTitle = ""
	after.HangRole = ""
	after.Activity = ""
	if !reflect.DeepEqual(before, after) {
		t.Errorf("%+v, must be %+v", after, before)
	}
}

func TestThreadsOfHangAreMarkedAndComeFirst(t *testing.T) {
	idle := stacktrace.Wait{For: "an event"}
	r := &stacktrace.Report{Crash: serverCrash(), Stacks: []stacktrace.Stack{waiting("main", mutexOf(40), 1)}}
	r.Crash.Signal = 0
	for id := range int64(v1alpha1.MaxStacks) {
		r.Stacks = append(r.Stacks, waiting("poll", idle, 2+id))
	}
	r.Stacks = append(r.Stacks, waiting("pay", mutexOf(40), 30), waiting("fetch", idle, 40))
	r.Goroutines = []stacktrace.Stack{{Count: 1, IDs: []int64{40}, State: "select", Frames: r.Stacks[1].Frames}}
	s := Summary(r.Crash, r)
	got := []string{string(s.HangRole), text.Threads(&s.Stacks[0]), text.Threads(&s.Stacks[1]), text.Threads(&s.Stacks[2])}
	want := []string{
		"Blocked", "Thread 40 (waiting for an event) [blocking]", "Thread 30 (waiting for a mutex held by thread 40) [blocked]", "Goroutine 40 (select)",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the first stacks are %q, must be %q", got, want)
	}
	if text := text.Report(r); strings.Count(text, " [block") != 3 || strings.Index(text, "[blocking]") > strings.Index(text, "Thread 2 ") {
		t.Errorf("three stacks must be marked, before the idle ones:\n%s", text)
	}
}

func TestSnapshotsOfRelease21d51f4ShowTheirHang(t *testing.T) {
	for sentence, want := range map[string]string{
		"Deadlock: thread 2 (worker) waits in transfer (bank.cc:31) for a mutex held by thread 3, which waits in audit (bank.cc:52) for a mutex held by thread 2": "Deadlock in transfer (bank.cc:31)",
		"Deadlock: thread 2 waits for the end of thread 3, which waits in audit (bank.cc:52) for a mutex held by thread 2":                                        "Deadlock",
		"3 goroutines wait in main.move (main.go:18) for sync.Mutex.Lock":                                                                                         "Blocked in main.move (main.go:18)",
		"1 thread waits in <impl Pay for Bank>::pay (bank.rs:3) for a mutex":                                                                                      "Blocked in <impl Pay for Bank>::pay (bank.rs:3)",
		"Only thread 1 runs, in retry (bank.cc:31)":                                                                                                               "Running in retry (bank.cc:31)",
		"": "Snapshot in main (bank.cc:64)",
	} {
		s := &v1alpha1.CrashSummary{
			Text: "Snapshot of a running process with 3 threads", Hang: sentence, Frames: []v1alpha1.CrashFrame{{Function: "main", File: "bank.cc", Line: 64}},
		}
		if got := text.CrashedIn(WithoutStacks("", s)); got != want {
			t.Errorf("%q is listed as %q, must be %q", sentence, got, want)
		}
	}
}
