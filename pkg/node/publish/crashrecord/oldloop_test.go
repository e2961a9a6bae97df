// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/publish/pace"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
)

// backOff is the time between two crashes in CrashLoopBackOff.
const backOff = 5*time.Minute + 3*time.Second

// addChanged adds a crash without a core after a change, and returns its own record or nil.
func (f *fixture) addChanged(t *testing.T, function string, change func(*publish.Crash)) *v1alpha1.PodCrash {
	t.Helper()
	e, c := f.crashed(t, function, spool.ReasonRepeated)
	change(c)
	must(t, f.Add(t.Context(), e, c))
	e.Close()
	f.tick(t)
	return f.store.crash[c.Key()]
}

func unchanged(*publish.Crash) {}

// age crashes in each function until the loops have their longest pause, and repeats wait.
func (f *fixture) age(t *testing.T, functions ...string) {
	t.Helper()
	for i := 0; i < 45 || i < 50 && f.store.crashes() == int(f.pid); i++ {
		time.Sleep(backOff)
		for _, function := range functions {
			f.addChanged(t, function, unchanged)
		}
	}
	if f.store.crashes() == int(f.pid) {
		t.Fatal("all crashes of an old loop are stored, want repeats that wait")
	}
}

func (f *fixture) checkCount(t *testing.T) {
	t.Helper()
	if got := f.store.crashes(); got != int(f.pid) {
		t.Errorf("%d crashes are counted, want %d", got, f.pid)
	}
}

func TestOldLoopWritesTwoRecordsAnHour(t *testing.T) {
	for name, tc := range map[string]struct {
		pause         time.Duration
		stacks, cores int // cores of each 12 crashes
	}{
		"back-off":   {backOff, 1, 0},
		"slow start": {14 * time.Minute, 1, 0},
		"fast":       {50 * time.Second, 1, 0},
		"with cores": {backOff, 1, coresPerHour},
		"two stacks": {backOff, 2, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(1, 2))
				f := newFixture(t)
				stop := f.run(t)
				old := time.Now().Add(4 * time.Hour)
				end := old.Add(4 * time.Hour)
				for i := 0; time.Now().Before(end); i++ {
					time.Sleep(tc.pause)
					reason := spool.ReasonRepeated
					if i%12 < tc.cores {
						reason = ""
					}
					f.add(t, fmt.Sprint("parse", random.IntN(tc.stacks)), reason)
				}
				time.Sleep(crash.LoopEndsAfter + time.Second)
				stop()
				f.checkCount(t)
				records := 0
				for k, c := range f.store.crash {
					written := f.store.written[k]
					f.checkRepeatsDue(t, c, written)
					if c.RepeatDelay() == 0 || written.Before(old) || written.After(end) {
						continue
					}
					records++
					if waited := written.Sub(c.Spec.Process.Time.Time); c.RepeatDelay() != pace.MaxDelay || waited > pace.MaxDelay {
						t.Errorf("a record has waited for %v and states a delay of %v, want %v", waited, c.RepeatDelay(), pace.MaxDelay)
					}
				}
				if records > 9*tc.stacks {
					t.Errorf("%d records without a core in four hours, want at most %d", records, 9*tc.stacks)
				}
			})
		})
	}
}

func TestOldLoopDelaysNothingNew(t *testing.T) {
	for name, change := range map[string]func(*publish.Crash){
		"image":    func(c *publish.Crash) { c.Container.Image = "web:2" },
		"image ID": func(c *publish.Crash) { c.Container.ImageID = "sha256:2" },
		"label":    func(c *publish.Crash) { c.Container.Labels = map[string]string{"app.kubernetes.io/version": "2"} },
		"pod":      func(c *publish.Crash) { c.Container.PodUID = "p-2" },
		"group":    func(c *publish.Crash) { c.Trace.Stacks[0].Frames[0].Function = "render" },
		"loop":     func(*publish.Crash) { time.Sleep(crash.LoopEndsAfter) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.age(t, "parse")
				got := f.addChanged(t, "parse", func(c *publish.Crash) {
					change(c)
					f.tick(t)
					time.Sleep(10 * time.Second)
				})
				if got == nil || got.RepeatDelay() != pace.MinDelay {
					t.Errorf("the record is %+v, want one at once, with the delay of a new loop", got)
				}
			})
		})
	}
}

func TestRepeatsOfAnOldLoopSurviveAKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.age(t, "parse")
		f.restart(t)
		f.tick(t)
		f.checkCount(t)
	})
}

func TestOldLoopsGiveWayToNewStacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.age(t, "a", "b", "c", "d", "e", "f", "g", "h")
		time.Sleep(pace.MinDelay)
		for i := range maxStacks {
			if got := f.addChanged(t, fmt.Sprint("new", i), unchanged); got == nil || len(got.Status.Summary.Frames) == 0 {
				t.Errorf("new stack %d has the record %+v, want one with the stack", i, got)
			}
		}
		must(t, f.Finish(t.Context()))
		f.checkCount(t)
	})
}

func TestBusyStacksDoNotDelayANewGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		for i := range 3 * maxStacks {
			f.addChanged(t, "parse", func(c *publish.Crash) {
				stack := &c.Trace.Stacks[0]
				stack.Frames = append(stack.Frames, stacktrace.Frame{Function: fmt.Sprint("caller", i), Module: "/app/server"})
			})
		}
		for i := range reservedStacks + 1 {
			if got := f.addChanged(t, fmt.Sprint("new", i), unchanged); (got != nil) != (i < reservedStacks) {
				t.Errorf("new group %d has the record %+v, want one at once for the first %d", i, got, reservedStacks)
			}
		}
	})
}

func TestRememberedLoopsGiveWayToNewPods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		for i := range maxCollections + 10 {
			f.addChanged(t, "parse", func(c *publish.Crash) { c.Container.PodUID = fmt.Sprint("p-", i) })
			time.Sleep(time.Second / 2)
		}
		f.checkCount(t)
		time.Sleep(crash.LoopEndsAfter)
		if f.tick(t); len(f.collections) != 0 {
			t.Errorf("%d loops are remembered after their end, want none", len(f.collections))
		}
	})
}

func TestFastOldLoopHasExactDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		midnight := start.Truncate(24 * time.Hour)
		time.Sleep(time.Until(midnight.Add(-12 * time.Hour)))
		f := newFixture(t)
		f.age(t, "parse")
		want := map[string]int64{time.Now().UTC().Format(time.DateOnly): f.pid}
		for i := range 200 { // all within one pause
			at := midnight.Add(time.Duration(i-150) * time.Second)
			f.addChanged(t, "parse", func(c *publish.Crash) { c.Meta.CrashTime = at.UnixNano() })
			want[at.Format(time.DateOnly)]++
		}
		must(t, f.Finish(t.Context()))
		got := map[string]int64{}
		for _, c := range f.store.crash {
			for _, m := range crashgroup.Moments(c) {
				got[m.At.Format(time.DateOnly)] += m.Count
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("the days have %v crashes, want %v", got, want)
		}
	})
}
