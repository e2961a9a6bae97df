// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
)

// dies adds deaths on nodes that have recorded exits for some time.
func (h *history) dies(d clustertest.Death, recorded time.Duration, version string, ages ...time.Duration) *history {
	for _, age := range ages {
		h.crashIn(d.Reason, version, age)
		d.Record(&h.records[len(h.records)-1]).Spec.Process.Exit.RecordedSince = new(metav1.NewTime(h.now.Add(-recorded)))
	}
	return h
}

func TestNewExceptionsAndOOMKillsAreStopped(t *testing.T) {
	old := func() *history { return upgrade().installed(41 * day) }
	oom, exception := clustertest.OOMKill, clustertest.KeyError
	expect(t, map[string]expectation{
		"exception": {
			old().dies(exception, 9*day, "v2", minute), 8,
			"1 of 3 new pods crashes with KeyError in render (mail.py:18), first seen 60 seconds ago, only in v2; nodes saw no such crash in the 8 days before that",
		},
		"OOM kill":                     {old().dies(oom, 9*day, "v2", minute), 8, "crashes with out of memory, first seen"},
		"known OOM kill":               {old().dies(oom, 9*day, "v1", 3*day).dies(oom, 9*day, "v2", minute), 0, "no new crash"},
		"OOM kill of the last version": {old().dies(oom, 2*hour, "v1", hour).dies(oom, 2*hour, "v2", minute), 0, "no new crash"},
		"on the first day":             {old().dies(oom, 3*hour, "v2", minute), 1, "earlier crashes are known only for 2 hours"},
		"enabled with the rollout":     {old().dies(oom, 13*minute, "v2", minute, 2*minute, 3*minute), 1, "known only for 10 minutes"},
		"loop on the first day":        {old().dies(oom, 3*hour, "v2", minute, 2*minute, 3*minute), 8, "out of memory"},
		"on a new node": {
			old().dies(clustertest.ExitCode, 9*day, "v1", 2*day).dies(oom, 10*minute, "v2", minute), 8, "no such crash in the 8 days before",
		},
		"core on the first day of exits": {old().dies(oom, 3*hour, "v1", hour).crash("v2", minute), 8, "no such crash in the 40 days before"},
	})
}

func TestExitCodesCountOnlyOnRequest(t *testing.T) {
	h := upgrade().installed(41 * day)
	p := h.pods[0]
	p.crashed = h.now.Add(-minute)
	p.exitCode = 3
	const ignored = "has had 1 restart, and has run for 60 seconds; use --wait; 1 container ended with only an exit code or without a record"
	h.cluster(t).Expect(0, []string{ignored}, "gate", "deployment/web")
	h.records = append(h.records, h.record(p, "", p.crashed))
	clustertest.ExitCode.Record(&h.records[0]).Spec.Process.Exit.RecordedSince = new(metav1.NewTime(h.now.Add(-9 * day)))
	h.cluster(t).Expect(0, []string{ignored}, "gate", "deployment/web")
	h.cluster(t).Expect(8, []string{"crashes with exit code 3"}, "gate", "deployment/web", "--exit-codes")

	p.exitCode = 139 // of a crash without a core, for example after setuid
	clustertest.Death{Code: 139}.Record(&h.records[0])
	h.cluster(t).Expect(1, []string{"cannot be compared"}, "gate", "deployment/web")
}

func TestExitBeforeSinceCountsOnlyInACrashLoop(t *testing.T) {
	h := crashedOnce(30*minute, 120)
	clustertest.OOMKill.Record(&h.records[0]).Spec.Process.Exit.RecordedSince = new(metav1.NewTime(h.now.Add(-9 * day)))
	h.cluster(t).Expect(0, nil, sinceAMinute...)
	*h.pods[0] = pod{name: h.pods[0].name, version: "v2", started: h.pods[0].started, crashed: h.now.Add(-4 * minute), exitCode: 137, looping: true}
	h.cluster(t).Expect(8, nil, sinceAMinute...)
}

// The crashes of v1 prove that it ran for 20 days, but its exits were only recorded for a part.
func TestVersionIsBlamedOnlyIfExitsOfTheLastOneWereRecorded(t *testing.T) {
	for recorded, want := range map[time.Duration]string{9 * day: "new in v2", 5 * minute: "for at least 60 seconds"} {
		h := upgrade().crash("v1", 20*day, 15*minute).crash("v2", 11*minute).dies(clustertest.OOMKill, recorded, "v2", minute)
		last := &h.records[len(h.records)-1]
		last.Spec.PodStartTime = new(metav1.NewTime(h.now.Add(-12 * minute)))
		for _, g := range groupsOf(h.records, h.now.Add(-41*day), h.now) {
			if got := crashgroup.Assess(&g, h.now).Label; g.Name == crashgroup.Name(last) && got != want {
				t.Errorf("with exits of %v, the group is %q, want %q", recorded, got, want)
			}
		}
	}
}

func TestErrorDuringAStopIsOnlyMentioned(t *testing.T) {
	old := func() *history { return upgrade().installed(41 * day) }
	stopping := clustertest.KeyError
	stopping.DuringStop = true
	expect(t, map[string]expectation{
		"scaled down": {old().dies(stopping, 9*day, "v2", minute), 0, "1 container ended with an uncaught error while the pod was being stopped"},
		"the same error in a running pod": {
			old().dies(stopping, 9*day, "v1", 3*day).dies(clustertest.KeyError, 9*day, "v2", minute), 8, "crashes with KeyError in render",
		},
	})
}
