// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage"
)

const (
	// watchTime is the time that a stored record needs to reach a watch.
	watchTime = 5 * time.Second
	// coresPerHour is the default number of crashes with the same stack that keep their core.
	coresPerHour = 3
)

// run runs the Recorder until the result is called.
func (f *fixture) run(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		f.Run(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}

// loop crashes for a duration, with the given pause after each crash. It returns the number of
// crashes when all must have been counted.
func (f *fixture) loop(t *testing.T, duration time.Duration, pause func(crashes int) time.Duration) (crashes int) {
	for begin := time.Now(); time.Since(begin) < duration; crashes++ {
		f.add(t, "parse", spool.ReasonRepeated)
		synctest.Wait()
		time.Sleep(pause(crashes))
	}
	time.Sleep(2 * time.Minute)
	return crashes
}

func every(d time.Duration) func(int) time.Duration { return func(int) time.Duration { return d } }

// mostInAnHour returns the maximum number of the times that are in one hour.
func mostInAnHour(times []time.Time) (most int) {
	slices.SortFunc(times, time.Time.Compare)
	first := 0
	for i := range times {
		for times[i].Sub(times[first]) > time.Hour {
			first++
		}
		most = max(most, i+1-first)
	}
	return most
}

func TestCrashLoopIsCountedSoonWithFewRecords(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, tc := range map[string]struct {
		pause func(int) time.Duration
		start time.Duration // for so long, crashes must be counted within 15 s
	}{
		"default back-off": {func(n int) time.Duration { return min(10*time.Second<<min(n, 5), 5*time.Minute) }, 24 * time.Hour},
		"each 5 seconds":   {every(5 * time.Second), 30 * time.Second},
		"each 20 seconds":  {every(20 * time.Second), 80 * time.Second},
		"each 2 minutes":   {every(2 * time.Minute), 24 * time.Hour},
		"in bursts":        {func(int) time.Duration { return time.Second << random.IntN(10) }, 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				stop := f.run(t)
				begin := time.Now()
				crashes := f.loop(t, time.Hour, tc.pause)
				stop()
				if got := f.store.crashes(); got != crashes {
					t.Errorf("%d crashes are counted two minutes after the last one, want %d", got, crashes)
				}
				var longest time.Duration
				for k, c := range f.store.crash {
					at := c.Spec.Process.Time.Time
					limit := c.RepeatDelay()
					if at.Sub(begin) <= tc.start {
						limit = 15 * time.Second
					}
					delay := f.store.written[k].Sub(at) + watchTime
					if longest = max(longest, delay); delay > min(limit, 2*time.Minute) {
						t.Errorf("the crash after %v is counted %v later, want at most %v", at.Sub(begin), delay, min(limit, 2*time.Minute))
					}
					f.checkRepeatsDue(t, c, f.store.written[k])
				}
				most := mostInAnHour(slices.Collect(maps.Values(f.store.written))) + coresPerHour
				if most > 40 {
					t.Errorf("%d records in an hour with those of the cores, want at most 40", most)
				}
				t.Logf("%d crashes, up to %d records in an hour, counted after up to %v", crashes, most, longest)
			})
		})
	}
}

// checkRepeatsDue checks that an earlier record has announced a record that had to wait.
func (f *fixture) checkRepeatsDue(t *testing.T, c *v1alpha1.PodCrash, written time.Time) {
	t.Helper()
	for k, earlier := range f.store.crash {
		if f.store.written[k].Before(written) && !earlier.RepeatsDue().Before(written) {
			return
		}
	}
	if at := c.Spec.Process.Time.Time; written.After(at) {
		t.Errorf("the crash at %v waited until %v, want an earlier record whose repeats are due then", at, written)
	}
}

// The records that can wait for the store are limited, and the crashes of other pods need them.
func TestCrashLoopMakesFewRecordsDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.store.err = storage.ErrUnavailable
		stop := f.run(t)
		crashes := f.loop(t, 65*time.Minute, every(20*time.Second))
		f.store.mu.Lock()
		f.store.err = nil
		f.store.mu.Unlock()
		time.Sleep(4 * time.Minute) // the record after an hour has announced a delay of ten minutes
		stop()
		if got := f.store.crashes(); got != crashes || f.store.puts > 8 {
			t.Errorf("%d records count %d crashes, want at most 8 with %d crashes", f.store.puts, got, crashes)
		}
	})
}
