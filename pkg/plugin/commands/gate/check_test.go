// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

type expectation struct {
	*history
	code int
	text string
}

func expect(t *testing.T, tests map[string]expectation) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.cluster(t).Expect(test.code, []string{test.text}, "gate", strings.ToLower(test.kind)+"/web")
		})
	}
}

var daily = every(day, 19*day+2*hour, 0)

func TestBadVersionsAreStopped(t *testing.T) {
	const second = "first seen 2 days ago in v2"
	weekend := every(5*minute, 3*day-minute, 20*minute)
	expect(t, map[string]expectation{
		"first crash in the namespace": {
			upgrade().crash("v2", 3*minute), 8, "1 of 3 new pods crashes in parse (http.c:7), first seen 3 minutes ago, only in v2; earlier crashes may be unknown",
		},
		"long history": {
			upgrade().installed(41*day).crash("v2", 2*minute, 3*minute), 8,
			"2 of 3 new pods crash in parse (http.c:7), first seen 3 minutes ago, only in v2; nodes saw no such crash in the 40 days before that",
		},
		"repeated crash on the first day": {upgrade().installed(hour).crash("v2", minute, 2*minute, 3*minute), 8, "no such crash in the 57 minutes before"},
		"canary on the first day": {
			newHistory(deployment).version("v1", 60*day, 1).version("v2", 12*minute, 2).runs("v1", 3, 60*day).runs("v2", 1, 12*minute).
				installed(hour).crash("v2", minute, 2*minute, 3*minute), 8, "only in v2",
		},
		"two bugs": {
			upgrade().installed(41*day).crash("v2", minute).crashIn("render", "v2", minute, minute, minute), 8,
			"3 of 3 new pods crash in render (http.c:7), first seen 60 seconds ago, only in v2; nodes saw no such crash in the 40 days before that (and 1 more crash group)",
		},
		"second attempt": {
			newHistory(deployment).version("v1", 60*day, 1, 3).version("v2", 3*day, 2).version("v3", 12*minute, 4).runs("v3", 3, 12*minute).
				crash("v2", 3*day-6*minute).crash("v3", 3*minute), 8, second,
		},
		"second attempt after the first was deleted": {
			newHistory(deployment).version("v1", 60*day, 1, 3).version("v3", 12*minute, 4).runs("v3", 3, 12*minute).
				crash("v2", 3*day-6*minute).crash("v3", 3*minute), 8, second,
		},
		"stuck for a weekend": {
			newHistory(deployment).version("v1", 60*day, 1).version("v2", 3*day, 2).version("v3", 12*minute, 3).runs("v1", 3, 60*day).runs("v3", 1, 12*minute).
				crash("v2", 3*day-minute, 2*day, day, 18*minute).crash("v3", 3*minute), 8, second,
		},
		"crash loop of all pods for a weekend": {
			newHistory(deployment).version("v1", 60*day, 1).version("v2", 3*day, 2).version("v3", 12*minute, 3).runs("v3", 1, 12*minute).
				installed(41*day).crash("v2", weekend...).crash("v3", 3*minute), 8, second,
		},
		"Argo aborted the bug earlier": {
			newHistory(argo).version("v1", 60*day, 1).version("v2", 5*day, 2).version("v3", 2*day, 3).version("v4", 12*minute, 4).
				runs("v3", 8, 2*day).runs("v4", 2, 12*minute).crash("v2", 5*day-3*minute).crash("v4", 3*minute), 8, "first seen 4 days ago in v2",
		},
		"applied again": {
			newHistory(deployment).version("v1", 60*day, 1, 3).version("v2", 5*day, 2, 5).version("v3", 2*day, 4).runs("v2", 3, 6*minute).
				crash("v2", 5*day-3*minute, 3*minute), 8, "1 of 3 new pods crashes in parse (http.c:7), first seen 4 days ago, only in v2",
		},
		"applied for the fourth time after three weekends": {
			newHistory(argo).version("v2", 10*day, 8).runs("v2", 3, 6*minute).installed(41*day).
				crash("v2", every(hour, 10*day-hour, 0)...), 8, "first seen 9 days ago, only in v2",
		},
		"rollback whose first pod is deleted": {
			newHistory(deployment).version("v1", 4*hour, 1, 3).version("v2", hour, 2).runs("v1", 3, 6*minute).crash("v1", 15*minute), 8, "only in v1",
		},
		"crash loop that began before the installation": {
			newHistory(deployment).version("v1", 60*day, 1).version("v2", 9*day, 2).version("v3", 6*day, 3).version("v4", 12*minute, 4).runs("v4", 1, 12*minute).
				installed(7*day).crash("v2", every(5*minute, 7*day-minute, 6*day)...).crash("v4", 3*minute), 1, "known only for 60 seconds",
		},
		"OnDelete": {
			newHistory(statefulSet).version("v1", 60*day, 1).version("v2", 2*day, 2).runs("v1", 2, 60*day).runs("v2", 1, 7*minute).
				crash("v2", 6*minute, 3*minute, minute), 8, "first seen 6 minutes ago, only in v2",
		},
		"OnDelete with one pod": {
			newHistory(statefulSet).version("v1", 60*day, 1).version("v2", 2*day, 2).runs("v2", 1, 7*minute).crash("v2", 6*minute), 8, "only in v2",
		},
	})
}

func TestGoodVersionsPass(t *testing.T) {
	const known = "no new crash, but 1 of 3 new pods crashes in parse (http.c:7), first seen "
	twiceADay := newHistory(deployment)
	for i := range 10 {
		age := time.Duration(9-i)*12*hour + 12*minute
		twiceADay.version(fmt.Sprint("v", i), age, i+1).crash(fmt.Sprint("v", i), age-9*minute)
	}
	rollback := func(kind string) *history {
		return newHistory(kind).version("v1", 41*day, 1, 3).version("v2", 29*minute, 2).runs("v1", 3, 2*minute)
	}
	expect(t, map[string]expectation{
		"no crash":                {upgrade().crash("v1", day), 0, "no crash in 12 minutes with 3 new pods of deployment/web"},
		"daily crash":             {upgrade().crash("v1", daily...).crash("v2", 3*minute), 0, known + "19 days ago in v1"},
		"crash at each start":     {upgrade().crash("v1", 60*day-minute).crash("v2", 11*minute), 0, known + "59 days ago in v1"},
		"both began to crash":     {upgrade().installed(hour).crash("v1", 13*minute).crash("v2", minute), 0, known + "13 minutes ago in v1"},
		"much more often":         {upgrade().crash("v1", 20*day).crash("v2", 1, 2, 3, 4, 5), 0, "5 new pods crash in parse (http.c:7) much more often"},
		"two rollouts a day":      {twiceADay.runs("v9", 3, 12*minute), 0, known + "4 days ago in v0"},
		"revisionHistoryLimit: 0": {newHistory(deployment).version("v2", 12*minute, 2).runs("v2", 3, 12*minute).crash("v1", daily...).crash("v2", 3*minute), 0, known},
		"frequent crash since the first version": {
			newHistory(statefulSet).createdWith("v1", 3*day).version("v2", 12*minute, 2).runs("v2", 3, 12*minute).
				crash("v1", every(hour, 3*day-hour, hour)...).crash("v2", 3*minute), 0, known + "2 days ago in v1",
		},
		"two crashes a day in each of many pods": {
			newHistory(deployment).version("v1", 60*day, 1).version("v2", 3*day, 2).version("v3", 12*minute, 3).runs("v3", 100, 12*minute).
				installed(41*day).crash("v2", every(7*minute, 3*day-minute, 20*minute)...).crash("v3", 3*minute), 0, "no new crash, but 1 of 100 new pods",
		},
		"retry after a repair": {
			newHistory(deployment).version("v1", 60*day, 1, 3).version("v2", 2*hour, 2, 4).runs("v2", 3, 6*minute).crash("v2", 117*minute), 0, "no crash in 6 minutes",
		},
		"retry of Argo": {
			newHistory(argo).version("v1", 60*day, 1).version("v2", 2*hour, 2).runs("v1", 3, 60*day).runs("v2", 1, 6*minute).crash("v2", 117*minute), 0, "no crash in 6 minutes",
		},
		"rollback of a StatefulSet":       {rollback(statefulSet).crash("v2", every(2*minute, 25*minute, 5*minute)...), 0, "no crash in 2 minutes with 3 new pods"},
		"rollback of a Deployment":        {rollback(deployment).crash("v2", 5*minute).crashIn("old", "v1", 20*day), 0, "no crash in 2 minutes with 3 new pods"},
		"rollback to a version with bugs": {rollback(deployment).crash("v1", 41*day-minute, minute), 0, known + "40 days ago, only in v1"},
		"no rollout": {
			newHistory(deployment).version("v1", 41*day, 1).runs("v1", 3, 41*day).crash("v1", minute), 0,
			known + "60 seconds ago, only in v1, which has run for more than a day",
		},
		"pods that started late": {
			newHistory(statefulSet).version("v1", 60*day, 1).version("v2", 20*hour, 2).runs("v2", 1, 7*minute), 0, "no crash in 7 minutes with 1 new pod",
		},
	})
}

func TestGateSaysWhyItCannotKnow(t *testing.T) {
	const because = "1 of 3 new pods crashes in parse (http.c:7), which cannot be compared with earlier crashes because "
	expect(t, map[string]expectation{
		"rare crash on the first day": {upgrade().installed(3*hour).crash("v2", 3*minute), 1, because + "earlier crashes are known only for 2 hours"},
		"two crashes on the first day": {
			upgrade().installed(3*hour).crash("v2", 3*minute, 2*minute), 1, "2 of 3 new pods crash in parse (http.c:7), which cannot be compared",
		},
		"applied again after a weekend before the installation": {
			newHistory(deployment).version("v1", 60*day, 1).version("v2", 5*day, 2, 4).version("v3", 2*day, 3).runs("v2", 3, 6*minute).
				installed(day).crash("v2", 3*minute, 2*minute, minute), 1, "earlier crashes are known only for 23 hours",
		},
		"one crash after a weekend before the installation": {
			newHistory(deployment).version("v1", 60*day, 1).version("v2", 5*day, 2, 4).version("v3", 2*day, 3).runs("v2", 3, 6*minute).
				installed(day).crash("v2", 3*minute), 1, "earlier crashes are known only for 23 hours",
		},
		"rare crash of a deleted version": {
			upgrade().installed(90*day).crash("v0", 70*day, 65*day, 62*day).crash("v2", 3*minute), 1, because + "earlier versions",
		},
	})
}
