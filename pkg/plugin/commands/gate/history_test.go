// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"slices"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
)

const minute, hour, day = time.Minute, time.Hour, 24 * time.Hour

// history is a made-up workload web. All times are ages.
type history struct {
	controller
	records []v1alpha1.PodCrash
	// observed is the age of the installation. If it is 0, the server has no crashgroups.
	observed time.Duration
}

func newHistory(kind string) *history {
	return &history{kind: kind, now: clustertest.Now, created: clustertest.Now.Add(-100 * day)}
}

// upgrade returns a Deployment in which v2 has replaced v1.
func upgrade() *history {
	return newHistory(deployment).version("v1", 60*day, 1).version("v2", 12*minute, 2).runs("v2", 3, 12*minute)
}

// version adds a revision with the numbers of its rollouts.
func (h *history) version(version string, age time.Duration, numbers ...int) *history {
	h.revisions = append(h.revisions, &revision{version: version, created: h.now.Add(-age), changed: h.now.Add(-age), numbers: numbers})
	return h
}

// createdWith adds the revision with which the workload was created.
func (h *history) createdWith(version string, age time.Duration) *history {
	h.created = h.now.Add(-age)
	return h.version(version, age, 1)
}

// runs adds pods. The version of the last call is being rolled out, and that of the first is
// stable.
func (h *history) runs(version string, pods int, age time.Duration) *history {
	h.progressed = h.now.Add(-age)
	for range pods {
		p := h.newPod(version)
		p.started = h.progressed
		h.pods = append(h.pods, p)
	}
	for _, r := range h.revisions {
		if r.version == version && len(r.numbers) > 1 {
			r.changed = h.progressed
		}
	}
	h.target = version
	h.stable = h.pods[0].version
	return h
}

func (h *history) installed(age time.Duration) *history {
	h.observed = age
	return h
}

// crash adds crashes in parse, each in a pod that has just started.
func (h *history) crash(version string, ages ...time.Duration) *history {
	return h.crashIn("parse", version, ages...)
}

func (h *history) crashIn(function, version string, ages ...time.Duration) *history {
	for _, age := range ages {
		p := h.newPod(version)
		p.started = h.now.Add(-age - 36*time.Second)
		h.records = append(h.records, h.record(p, function, h.now.Add(-age)))
	}
	return h
}

// every returns the ages from first to last.
func every(step, first, last time.Duration) (ages []time.Duration) {
	for age := first; age >= last; age -= step {
		ages = append(ages, age)
	}
	return ages
}

// cluster returns a cluster with the history.
func (h *history) cluster(t *testing.T) *clustertest.Cluster {
	c := clustertest.New(t, Command)
	c.Serve = h.serve
	c.Crashes = slices.Clone(h.records)
	if h.observed > 0 {
		c.Groups = groupsOf(h.records, h.now.Add(-h.observed), h.now)
	}
	return c
}

// groupsOf returns the groups of a server that has counted crashes since a time.
func groupsOf(records []v1alpha1.PodCrash, since, now time.Time) []v1alpha1.CrashGroup {
	var set crashgroup.Set
	for i := range records {
		set.Add(records[i].Name, &records[i])
	}
	return served(set.Groups(), since, now)
}

// served returns counted groups as the server does.
func served(counted []*crashgroup.Group, since, now time.Time) []v1alpha1.CrashGroup {
	published := crashgroup.Publish(counted)
	crashgroup.UpdateClaims(published, nil, since, now)
	groups := []v1alpha1.CrashGroup{}
	for _, g := range published {
		g.UID = "of the server"
		groups = append(groups, *g)
	}
	return groups
}
