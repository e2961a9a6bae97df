// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"net/http"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.io/coredump/pkg/plugin/clustertest"
)

var sinceAMinute = []string{"gate", "deployment/web", "--since=1m"}

// crashedOnce returns a rollout of an hour whose first pod has one record.
func crashedOnce(age time.Duration, delaySeconds int32) *history {
	h := newHistory(deployment).version("v1", 60*day, 1).version("v2", hour, 2).runs("v2", 3, hour)
	h.records = append(h.records, h.record(h.pods[0], "parse", h.now.Add(-age)))
	h.records[0].Status.RepeatDelaySeconds = delaySeconds
	return h
}

// The pod does not show the crashes of a worker process.
func TestCrashCountsWhileRepeatsCanWait(t *testing.T) {
	const released = 0
	crashedOnce(20*minute, released).cluster(t).Expect(8, []string{"1 of 3 new pods crashes in parse"}, sinceAMinute...)
	crashedOnce(21*minute, released).cluster(t).Expect(0, []string{"no crash in 60 seconds"}, sinceAMinute...)
	crashedOnce(3*minute, 120).cluster(t).Expect(8, nil, sinceAMinute...)
	crashedOnce(5*minute, 120).cluster(t).Expect(0, nil, sinceAMinute...)
}

func TestStatusOfAPodKeepsACrashCurrent(t *testing.T) {
	h := crashedOnce(30*minute, 120)
	p := h.pods[0]
	p.crashed = h.now.Add(-4 * minute)
	h.cluster(t).Expect(0, nil, sinceAMinute...)
	p.looping = true
	h.cluster(t).Expect(8, nil, sinceAMinute...)
	p.looping = false
	p.crashed = h.now.Add(-30 * time.Second)
	h.cluster(t).Expect(8, nil, sinceAMinute...)
	h.records[0].Spec.Process.Signal = 6 // the container ends in another way now
	h.cluster(t).Expect(1, []string{"1 crash of new pods cannot be compared"}, sinceAMinute...)
}

func TestEndWithoutARecordIsNoNewCrash(t *testing.T) {
	h := upgrade()
	h.pods[0].crashed = h.now.Add(-5 * minute)
	c := h.cluster(t)
	c.Expect(1, []string{"1 crash of new pods cannot be compared"}, "gate", "deployment/web")
	c.Expect(1, []string{`"ungrouped": 1`}, "gate", "deployment/web", "-o", "json")
	c.Expect(0, nil, sinceAMinute...)
}

func TestSnapshotIsNoRecordOfACrash(t *testing.T) {
	h := crashedOnce(10*minute, 120)
	h.records[0].Spec.Process.Snapshot = true
	h.records[0].Spec.Process.Signal = 0
	h.pods[0].crashed = h.now.Add(-5 * minute)
	h.cluster(t).Expect(1, []string{"1 crash of new pods cannot be compared"}, "gate", "deployment/web")
}

func TestCrashThatGCHasMergedDoesNotPass(t *testing.T) {
	c := upgrade().installed(41*day).crash("v2", minute).cluster(t)
	c.Groups[0].Name = "other-crashes"
	c.Groups[0].Spec.Workload = "others"
	c.Expect(1, []string{"the record or its group is missing"}, "gate", "deployment/web")
}

func TestSlowClockOfANodeHidesNoCrash(t *testing.T) {
	h := upgrade().crash("v2", 14*minute)
	h.slow = 3 * minute
	h.cluster(t).Expect(8, nil, "gate", "deployment/web")
}

func TestWrongLocalClockChangesNoResult(t *testing.T) {
	for _, wrong := range []time.Duration{-day, -10 * minute, 10 * minute, day} {
		t.Run(wrong.String(), func(t *testing.T) {
			c := crashedOnce(30*time.Second, 120).cluster(t)
			c.ClockError = wrong
			c.Expect(8, []string{"first seen 30 seconds ago"}, sinceAMinute...)
			c.Expect(8, nil, "gate", "deployment/web", "--since="+clustertest.Now.Add(-minute).Format(time.RFC3339))
			c.Expect(2, []string{"5 minutes in the future"}, "gate", "deployment/web", "--since="+clustertest.Now.Add(5*minute).Format(time.RFC3339))
			c = crashedOnce(5*minute, 120).cluster(t)
			c.ClockError = wrong
			c.Expect(0, []string{"no crash in 60 seconds"}, sinceAMinute...)
		})
	}
}

func TestServerClockThatCanHideCrashesIsReported(t *testing.T) {
	for wrong, want := range map[time.Duration]bool{-10 * minute: true, 0: false, 10 * minute: false} {
		c := crashedOnce(5*minute, 120).cluster(t)
		c.ClockError = wrong
		c.Expect(0, nil, sinceAMinute...)
		if got := strings.Contains(c.Err.String(), "the clock of the server is 10 minutes ahead"); got != want {
			t.Errorf("with a local clock that is wrong by %v, gate prints %q, want a warning: %t", wrong, &c.Err, want)
		}
	}
}

func TestSinceInTheFutureIsAnError(t *testing.T) {
	since := "--since=" + clustertest.Now.Add(108*minute).Format(time.RFC3339)
	upgrade().crash("v2", 3*minute).cluster(t).Expect(2, []string{"--since is 108 minutes in the future"}, "gate", "deployment/web", since)
}

func TestPodsAreOptional(t *testing.T) {
	h := upgrade().crash("v2", minute)
	c := h.cluster(t)
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/pods") {
			return h.serve(w, r)
		}
		clustertest.Refuse(w, apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "", nil))
		return true
	}
	c.Expect(8, []string{"warning: checking without the status of the pods"}, "gate", "deployment/web")
}
