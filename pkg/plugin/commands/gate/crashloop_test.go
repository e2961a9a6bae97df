// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/clustertest"
)

// fails lets the container of the first pod end some times, and wait for its restart. change edits
// its status, and that of the pod.
func (h *history) fails(code int32, times int, change ...func(container, pod object)) *history {
	container := object{
		"name": "app", "restartCount": times - 1, "state": object{"waiting": object{}},
		"lastState": object{"terminated": object{"exitCode": code, "finishedAt": h.now.Add(-time.Second)}},
	}
	h.pods[0].status = object{"containerStatuses": []object{container}}
	for _, f := range change {
		f(container, h.pods[0].status)
	}
	return h
}

// exits adds the record of an exit of the first pod, and those of the same exit in v1.
func (h *history) exits(code int32, earlier ...time.Duration) *history {
	death := clustertest.Death{Code: code}
	h.dies(death, 30*day, "v1", earlier...).dies(death, 30*day, "v2", time.Second)
	h.records[len(h.records)-1].Spec.PodName = h.pods[0].name
	return h
}

func TestCrashLoopsFailTheGate(t *testing.T) {
	v2 := func() *history { return upgrade().installed(41 * day) }
	runs := func(c, _ object) { c["state"] = object{"running": object{}} }
	ready := func(c, _ object) { c["ready"] = true }
	evicted := func(_, p object) { p["phase"] = "Failed" }
	inInit := func(c, p object) {
		p["initContainerStatuses"] = []object{c}
		p["containerStatuses"] = nil
	}
	afterHours := func(c, _ object) {
		c["lastState"].(object)["terminated"].(object)["startedAt"] = clustertest.Now.Add(-5 * hour)
	}
	never := newHistory(deployment).createdWith("v2", 12*minute).runs("v2", 1, 12*minute).installed(hour)
	back := newHistory(deployment).version("v2", 20*day, 1, 3).version("v3", 10*minute, 2).runs("v2", 1, 5*minute)
	loop := func(d time.Duration) []time.Duration { return every(5*minute, d, 13*minute) }
	back.installed(41*day).dies(clustertest.Death{Code: 1}, 30*day, "v2", loop(5*day)...)
	expect(t, map[string]expectation{
		"exit code 1":                 {v2().fails(1, 3).exits(1), 8, "1 of 3 new pods crashes with exit code 1"},
		"exit code 0":                 {v2().fails(0, 3).exits(0), 8, "with exit code 0"},
		"init container":              {v2().fails(1, 3, inInit).exits(1), 8, "with exit code 1"},
		"startup probe":               {v2().fails(143, 4, runs).exits(143), 8, "with exit code 143"},
		"has never worked":            {never.fails(1, 3).exits(1), 8, "with exit code 1"},
		"no record":                   {v2().fails(1, 3), 1, "container app of pod web-v2-1 is in a crash loop (3 failures, exit code 1)"},
		"two failures":                {v2().fails(1, 2).exits(1), 0, "; use --wait"},
		"third run":                   {v2().fails(1, 3, runs).exits(1), 0, "; use --wait"},
		"runs at last":                {v2().fails(1, 9, runs, ready).exits(1), 0, "; use --wait"},
		"init has succeeded":          {v2().fails(0, 9, inInit, ready).exits(1), 0, "; use --wait"},
		"evicted":                     {v2().fails(1, 3, evicted).exits(1), 0, "no crash"},
		"known loop":                  {v2().fails(1, 3).exits(1, loop(5*day)...), 0, "no new crash"},
		"known exit":                  {v2().fails(1, 3).exits(1, daily...), 8, "in v1, but the crash loop is new"},
		"known exit after a long run": {v2().fails(1, 3, afterHours).exits(1, daily...), 0, "no new crash"},
		"rollback to a known loop":    {back.fails(1, 3).exits(1), 0, "no new crash"},
		"both loop":                   {v2().fails(1, 3).exits(1, loop(3*hour)...), 1, "the loop of the previous version is known only"},
	})
	v2().fails(1, 9, runs, ready).exits(1).cluster(t).Expect(8, nil, "gate", "deployment/web", "--exit-codes")
}

func TestOldPodsOfARollingUpdateDoNotChangeTheResult(t *testing.T) {
	for name, test := range map[string]struct {
		oldFailures, newFailures, code int
		text                           string
	}{
		"new pod is not ready": {0, 0, 0, "pod cart-new-0 is not ready; use --wait"},
		"new pod has failed":   {0, 2, 0, "has failed, and is not ready; use --wait"},
		"new pod loops":        {0, 3, 8, "1 of 1 new pod crashes with exit code 3"},
		"old pod loops":        {3, 0, 0, "pod cart-new-0 is not ready; use --wait"},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			u := c.RollingUpdate()
			for p, failures := range map[*corev1.Pod]int{u.Old: test.oldFailures, u.New: test.newFailures} {
				for _, age := range every(minute, time.Duration(failures)*minute, minute) {
					c.End(p, clustertest.ExitCode.Code, age, "FATAL unknown mode")
					record := c.Exit(p.Name, age, "FATAL unknown mode")
					clustertest.InPod(p, &record.ObjectMeta, &record.Spec)
				}
			}
			c.Expect(test.code, []string{test.text}, "gate", "deployment/cart")
		})
	}
}

// as adds facts to the exit of the last record, as a node does.
func (h *history) as(facts v1alpha1.ContainerExit) *history {
	pc := &h.records[len(h.records)-1]
	facts.Code = pc.Spec.Process.Exit.Code
	facts.RecordedSince = pc.Spec.Process.Exit.RecordedSince
	pc.Spec.Process.Exit = &facts
	crash.SetExit(pc, nil)
	return h
}

func TestGateKnowsProbesClassesAndWorkers(t *testing.T) {
	v2 := func() *history { return upgrade().installed(41 * day) }
	probe := v1alpha1.ContainerExit{Ending: v1alpha1.EndingLivenessProbe}
	refused := v1alpha1.ContainerExit{ErrorClass: "ConnectionRefused"}
	worker := v1alpha1.ContainerExit{Ending: v1alpha1.EndingWorkerKilled, Reason: "OOMKilled"}
	expect(t, map[string]expectation{
		"one probe kill": {v2().fails(137, 1).exits(137).as(probe), 0, "; use --wait"},
		"probe kills":    {v2().fails(0, 3).exits(0).as(probe), 8, "crashes (liveness probe failed), first seen"},
		"one exit":       {v2().fails(1, 1).exits(1).as(refused), 0, "; use --wait"},
		"exits":          {v2().fails(1, 3).exits(1).as(refused), 8, "crashes (exit code 1: connection refused)"},
		"worker":         {v2().exits(137).as(worker), 8, "worker out of memory"},
	})
}

func TestKnownLoopUnderAScriptPasses(t *testing.T) {
	// wrapped has its last core at an age. Like those of older nodes, its records lack the duration
	// of the dump.
	wrapped := func(code int32, reason string, age time.Duration) *history {
		h := upgrade().installed(41 * day)
		h.fails(code, 3, func(c, _ object) {
			end := c["lastState"].(object)["terminated"].(object)
			end["startedAt"] = h.now.Add(-minute)
			end["reason"] = reason
		})
		h.crash("v1", every(5*minute, 5*day, 13*minute)...).crash("v2", age)
		last := &h.records[len(h.records)-1].Spec
		last.PodName = h.pods[0].name
		last.Process.PID = 7
		return h
	}
	expect(t, map[string]expectation{
		"quick script":              {wrapped(1, "Error", 2*time.Second), 0, "no new crash"},
		"long dump":                 {wrapped(1, "Error", 30*time.Second), 0, "no new crash"},
		"repeat of a killed script": {wrapped(143, "Error", 2*minute), 0, "no new crash"},
		"OOM kill":                  {wrapped(137, crash.OOMKilled, 2*time.Second), 1, "it has no record"},
	})
}
