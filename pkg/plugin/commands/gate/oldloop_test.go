// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// oldLoop returns a rollout in which a pod has crashed in steps for five hours. Each record spans
// half an hour, and the last one was written at an age, together with its last crash.
func oldLoop(step, age time.Duration) *history {
	h := newHistory(deployment).version("v1", 60*day, 1).version("v2", 6*hour, 2).runs("v2", 3, 6*hour).installed(41 * day)
	for _, written := range every(30*minute, age+270*minute, age) {
		var times []time.Time
		for _, age := range every(step, written+30*minute-step, written) {
			times = append(times, h.now.Add(-age))
		}
		r := h.record(h.pods[0], "parse", times...)
		r.Status.RepeatDelaySeconds = 1800
		r.Status.RepeatsDueTime = new(metav1.NewTime(h.now.Add(30*minute - written)))
		h.records = append(h.records, r)
	}
	return h
}

func TestOldLoopCountsWhileRepeatsCanWait(t *testing.T) {
	oldLoop(5*minute, 30*minute).cluster(t).Expect(8, []string{"1 of 3 new pods crashes"}, sinceAMinute...)
	oldLoop(5*minute, 32*minute).cluster(t).Expect(0, nil, sinceAMinute...)
}

func TestStatusOfAPodEndsAnOldLoop(t *testing.T) {
	for name, test := range map[string]struct {
		pid     int64
		crashed time.Duration
		since   string
		code    int
	}{
		"recovered":           {1, 17 * minute, "1m", 0},
		"between two crashes": {1, 9 * minute, "1m", 8},
		"within --since":      {1, 17 * minute, "20m", 8},
		"outdated status":     {1, hour, "1m", 8},
		"worker process":      {7, 17 * minute, "1m", 8},
	} {
		t.Run(name, func(t *testing.T) {
			h := oldLoop(5*minute, 25*minute)
			h.records[len(h.records)-1].Spec.Process.PID = test.pid
			h.pods[0].crashed = h.now.Add(-test.crashed)
			h.cluster(t).Expect(test.code, nil, "gate", "deployment/web", "--since="+test.since)
		})
	}
}

func TestCountHasNoCrashBeforeSince(t *testing.T) {
	for _, test := range []struct {
		step         time.Duration
		since, count string
	}{
		{5 * minute, "10m", "0"}, {5 * minute, "27m", "2"}, {5 * minute, "61m", "9"}, {5 * minute, "6h", "60"},
		{minute, "45m", "26"}, {minute, "25m", "1"}, // the records have only the first times
	} {
		h := oldLoop(test.step, 20*minute)
		h.pods[0].crashed = h.now
		h.cluster(t).Expect(8, []string{`"count": ` + test.count + ",", `"countIsMinimum": true`}, "gate", "deployment/web", "-ojson", "--since="+test.since)
	}
}

// The loop has 288 crashes a day.
func TestRateOfAnOldLoopDoesNotDependOnSince(t *testing.T) {
	for worstDay, code := range map[time.Duration]int{25: 8, 35: 0} {
		for _, since := range []string{"1m", "25m", "2h"} {
			h := oldLoop(5*minute, 20*minute).crash("v1", every(time.Second, 20*day+(worstDay-1)*time.Second, 20*day)...)
			h.pods[0].crashed = h.now
			h.cluster(t).Expect(code, []string{"no new crash"}, "gate", "deployment/web", "--fail-if-worse", "--since="+since)
		}
	}
}

func TestRecordedCrashesBeforeALongSinceAreNotWorse(t *testing.T) {
	h := newHistory(deployment).version("v1", 60*day, 1).version("v2", 30*day, 2).runs("v2", 3, 30*day).installed(41 * day)
	h.crash("v2", every(day, 29*day, day)...)
	h.crash("v2", every(time.Second, 250*minute+30*time.Second, 250*minute)...) // on the same day
	h.crash("v2", hour)
	h.cluster(t).Expect(0, []string{"no new crash"}, "gate", "deployment/web", "--fail-if-worse", "--since=4h")
}

// The rollout began ten hours ago, and its crashes ended before the last three hours.
func TestRateCoversTheWholeRollout(t *testing.T) {
	for crashes, code := range map[time.Duration]int{4: 0, 5: 8} {
		h := newHistory(deployment).version("v1", 60*day, 1).version("v2", 10*hour, 2).runs("v2", 3, 10*hour).installed(41 * day)
		h.crash("v1", every(day, 40*day, day)...)
		h.crash("v2", every(minute, 5*hour+(crashes-1)*minute, 5*hour)...)
		h.cluster(t).Expect(code, []string{"no new crash"}, "gate", "deployment/web", "--fail-if-worse")
	}
}
