// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"reflect"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// killedRun returns a run of 100 seconds that the kubelet has stopped at 90 seconds.
func killedRun(started time.Time, probe v1alpha1.Ending, t Timing) *Evidence {
	return &Evidence{
		Code: 137, Started: started, Finished: started.Add(100*time.Second + 700*time.Millisecond),
		Status: &Status{Role: Role{Liveness: t, Startup: t}},
		Events: Events{Probe: probe, Stop: started.Add(90 * time.Second)},
	}
}

func TestRecordHasTheWindowOfItsProbe(t *testing.T) {
	const liveness, startup = v1alpha1.EndingLivenessProbe, v1alpha1.EndingStartupProbe
	for name, c := range map[string]struct {
		probe           v1alpha1.Ending
		timing          Timing
		failing, window int64
	}{
		"defaults":                  {liveness, Timing{0, 10, 1, 3}, 21, 31},
		"timeout above the period":  {liveness, Timing{0, 2, 20, 3}, 60, 80},
		"one failure":               {liveness, Timing{0, 10, 1, 1}, 1, 11},
		"first attempt in time":     {liveness, Timing{59, 10, 1, 3}, 21, 31},
		"no attempt before":         {liveness, Timing{60, 10, 1, 3}, 21, 0},
		"startup probe never works": {startup, Timing{0, 10, 1, 3}, 21, 0},
	} {
		got := killedRun(time.Unix(1_800_000_000, 0), c.probe, c.timing).failedProbe(Verdict{Ending: c.probe})
		want := &v1alpha1.FailedProbe{
			Type: c.probe, FailureThreshold: c.timing.Threshold, StopSeconds: new(int64(10)), FailingSeconds: c.failing, WindowSeconds: c.window,
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the probe is %+v, want %+v", name, got, want)
		}
	}
}

func TestRunThatEndsLikeThePreviousOneInheritsItsStop(t *testing.T) {
	const probe = v1alpha1.EndingLivenessProbe
	first := killedRun(time.Unix(1_800_000_000, 0), probe, Timing{0, 10, 1, 3})
	inferred := Verdict{Ending: probe, Inferred: true}
	for name, c := range map[string]struct {
		change func(*Evidence)
		want   *int64
	}{
		"same end":          {func(*Evidence) {}, new(int64(10))},
		"another exit code": {func(e *Evidence) { e.Code = 143 }, nil},
		"too short for it":  {func(e *Evidence) { e.Started = e.Finished.Add(-9 * time.Second) }, nil},
	} {
		next := killedRun(first.Finished.Add(time.Minute), "", Timing{0, 10, 1, 3})
		next.Events = Events{}
		next.Others.Previous = first.Past(Verdict{Ending: probe})
		c.change(next)
		if got := next.failedProbe(inferred); !reflect.DeepEqual(got.StopSeconds, c.want) {
			t.Errorf("%s: the probe is %+v, want the seconds since the stop: %t", name, got, c.want != nil)
		}
	}
}
