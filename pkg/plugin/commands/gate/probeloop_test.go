// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

// readyAgain lets the container of the first pod be ready after some restarts. Its last run took 30
// seconds, and has ended with a code some time ago.
func (h *history) readyAgain(code int32, restarts int, age time.Duration) *history {
	end := h.now.Add(-age)
	h.pods[0].spec = object{"restartPolicy": "Always"}
	h.pods[0].status = withContainers(object{
		"name": "app", "ready": true, "restartCount": restarts, "state": object{"running": object{"startedAt": end}},
		"lastState": object{"terminated": object{"exitCode": code, "startedAt": end.Add(-30 * time.Second), "finishedAt": end}},
	})
	return h
}

// ended adds records of the first pod.
func (h *history) ended(exit v1alpha1.ContainerExit, ages ...time.Duration) *history {
	for _, age := range ages {
		h.dies(clustertest.Death{Code: exit.Code}, 30*day, "v2", age).as(exit)
		h.records[len(h.records)-1].Spec.PodName = h.pods[0].name
	}
	return h
}

func (h *history) probed(probes ...string) *history {
	container := object{"name": "app"}
	for _, name := range probes {
		container[name] = object{"periodSeconds": 10, "failureThreshold": 3}
	}
	h.pods[0].spec = object{"containers": []object{container}}
	return h
}

func TestKillsByAProbeAreALoopAlsoIfTheContainerIsReady(t *testing.T) {
	const ago, loop = 10 * time.Second, "crashes (liveness probe failed)"
	v2 := func(age time.Duration) *history {
		return newHistory(deployment).version("v1", 60*day, 1).version("v2", age, 2).runs("v2", 1, age).installed(41 * day)
	}
	ready := func(code int32, restarts int) *history { return v2(12*minute).readyAgain(code, restarts, ago) }
	kill := v1alpha1.ContainerExit{Ending: v1alpha1.EndingLivenessProbe}
	slowStart := v1alpha1.ContainerExit{Ending: v1alpha1.EndingLivenessProbe, NeverReady: true}
	startup := v1alpha1.ContainerExit{Ending: v1alpha1.EndingStartupProbe}
	failure := v1alpha1.ContainerExit{Code: 1}
	three := []time.Duration{2 * minute, minute, ago}
	old := v2(5*hour).readyAgain(0, 33, ago).ended(kill, 35*minute, 30*minute, 25*minute)
	old.records[2].Status.RepeatDelaySeconds = 1800
	expect(t, map[string]expectation{
		"three kills":               {ready(0, 3).ended(kill, three...), 8, loop},
		"third record on the way":   {ready(0, 3).ended(kill, 2*minute, minute), 8, loop},
		"repeats wait on the node":  {old, 8, loop},
		"two kills":                 {ready(0, 2).ended(kill, minute, ago), 0, "; use --wait"},
		"two kills and an exit":     {ready(0, 3).ended(failure, 2*minute).ended(kill, minute, ago), 0, "; use --wait"},
		"two kills, then an exit":   {ready(1, 3).ended(kill, 2*minute, minute), 0, "; use --wait"},
		"kills in hours":            {v2(5*hour).readyAgain(0, 3, ago).ended(kill, 2*hour, hour, ago), 0, "; use --wait"},
		"has recovered":             {v2(12*minute).readyAgain(0, 3, 3*minute).ended(kill, 5*minute, 4*minute, 3*minute), 0, "no crash"},
		"exits at its start":        {ready(1, 3).probed("livenessProbe").ended(failure, three...), 0, "; use --wait"},
		"startup probe":             {ready(0, 3).ended(startup, three...), 0, "; use --wait"},
		"ready for the first time":  {ready(0, 3).ended(slowStart, three...), 0, "; use --wait"},
		"no record":                 {ready(137, 33).probed("livenessProbe"), 1, "is in a crash loop (33 failures"},
		"no record, no probe":       {ready(137, 3), 0, "; use --wait"},
		"no record, an exit":        {ready(1, 3).probed("livenessProbe"), 0, "; use --wait"},
		"no record, startup probe":  {ready(137, 3).probed("livenessProbe", "startupProbe"), 0, "; use --wait"},
		"no record, kills in hours": {v2(5*hour).readyAgain(137, 3, ago).probed("livenessProbe"), 0, "; use --wait"},
	})
}
