// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"debug/elf"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
)

// deadlocked adds a snapshot without a core, in which two threads wait for each other.
func (f *fixture) deadlocked(t *testing.T, change func(*spool.Meta)) {
	t.Helper()
	m := newMeta()
	m.Snapshot = true
	m.Signal = 0
	change(m)
	waits := func(id, owner int64) stacktrace.Stack {
		return stacktrace.Stack{
			Count: 1, IDs: []int64{id}, Wait: stacktrace.Wait{For: stacktrace.WaitMutex, Owner: owner},
			Frames: []stacktrace.Frame{{Function: "transfer", File: "bank.c", Line: 7}},
		}
	}
	report, err := json.Marshal(stacktrace.Report{
		Crash: corefile.CrashInfo{Class: elf.ELFCLASS64, PID: 1, Threads: 2}, Stacks: []stacktrace.Stack{waits(1, 2), waits(2, 1)}, Deadlock: []int64{1, 2},
	})
	must(t, err)
	name := f.entryOf(t, m, spool.Outcome{Answered: true, Suppressed: spool.ReasonRateLimit})
	must(t, f.withEntry(name, func(e *spool.Entry) error { return e.WriteFile(spool.TraceFile, report) }))
	f.scanOnce(t)
}

func TestExitNamesTheLastSnapshotOfItsRunAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.identity.result.Restarts = true
		r := &fakeRuntime{}
		f.recordExits(t, r, "")
		f.deadlocked(t, func(*spool.Meta) {})
		f.deadlocked(t, func(m *spool.Meta) { m.CrashTime -= int64(time.Minute) })
		f.deadlocked(t, func(m *spool.Meta) {
			m.CrashTime++
			m.Cgroup = strings.Replace(m.Cgroup, "/0123", "/ffff", 1)
		})
		f.recordExits(t, r, "")
		r.end("shop", "app", 137, "Error")
		if got := f.watch(t, promised); len(got) != 1 || got[0] != "exit code 137" {
			t.Fatalf("the exits are %q, want exit code 137", got)
		}
		c := f.reports[len(f.reports)-1].PodCrash()
		if want := f.reports[0].Name(); c.Spec.Process.LastSnapshot != want || !strings.Contains(strings.ToLower(c.Status.Summary.Hang), "deadlock") {
			t.Errorf("the crash names %q with the hang %q, want %s and its deadlock", c.Spec.Process.LastSnapshot, c.Status.Summary.Hang, want)
		}
	})
}

func TestStandingSnapshotsLeaveHalfOfTheLimitToCrashes(t *testing.T) {
	for value, want := range map[string]int{"app,unready": 5, "app,unready,once": 10} {
		t.Run(value, func(t *testing.T) {
			f := newFixture(t)
			f.recordExits(t, &fakeRuntime{}, "")
			f.identity.result.Annotations = map[string]string{coredump.SnapshotAnnotation: value}
			kept := func(snapshot bool) (n int) {
				for range 11 {
					w, request := f.begin(t)
					request.Meta.Snapshot = snapshot
					d := f.Decide(t.Context(), request)
					if f.end(t, w, request, spool.Outcome{Answered: true, Suppressed: d.Reason}); d.Action == capture.Keep {
						n++
					}
				}
				return n
			}
			if snapshots, crashes := kept(true), kept(false); snapshots != want || crashes != max(10-want, 1) {
				t.Errorf("kept %d snapshots and then %d crashes, want %d and the rest of 10, or the first one", snapshots, crashes, want)
			}
		})
	}
}
