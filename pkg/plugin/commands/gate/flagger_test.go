// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"encoding/json"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
)

// Flagger rolls back by scaling the Deployment to 0. The revision numbers stay as they are.
func TestBugOfAWithdrawnCanaryStaysNew(t *testing.T) {
	for _, undo := range []bool{true, false} {
		start := clustertest.Now.Add(-30*day - 25*hour - 10*minute)
		h := &history{kind: deployment, replicas: 1, limit: 10, now: start, created: start}
		h.apply("v1")
		h.complete()
		canary := func(version string) {
			h.apply(version)
			h.complete()
			at := func(s time.Duration) time.Time { return h.now.Add(s * time.Second) }
			h.records = append(h.records, h.record(h.pods[0], "parse_header", at(30), at(60), at(110), at(190)))
			h.now = at(300)
		}
		h.now = start.Add(30 * day)
		canary("v2")
		if undo {
			h.apply("v1")
			h.complete()
		} else {
			h.pods = nil
		}
		h.now = h.now.Add(25 * hour)
		canary("v3")
		h.installed(h.now.Sub(start)).cluster(t).Expect(8, []string{"ago in v2"}, "gate", "deployment/web")
	}
}

func TestReplicaSetSaysWhetherItWasScaledToZero(t *testing.T) {
	ended := func(desired string, crashes ...time.Duration) *history {
		h := newHistory(deployment).version("v1", 60*day, 1).version("v2", 9*day, 2).version("v3", 12*minute, 3)
		h.revisions[1].desired = desired
		return h.runs("v3", 1, 12*minute).installed(41*day).crash("v2", crashes...).crash("v3", minute)
	}
	expect(t, map[string]expectation{
		"scaled to 0 after one crash": {ended("0", 9*day-minute), 1, "known to have run with it only for"},
		"ran after a hard start":      {ended("1", every(minute, 9*day-minute, 9*day-4*minute)...), 0, "no new crash"},
	})
}

// withPrimary returns a cluster that also has the history p, as web-primary with a kind of owner.
func (h *history) withPrimary(t *testing.T, p *history, owner string) *clustertest.Cluster {
	rename := func(from, to any) {
		data, err := json.Marshal(from)
		required.NoError(t, err)
		names := strings.NewReplacer(`"web-v`, `"web-primary-pv`, `"web"`, `"web-primary"`, `hash":"v`, `hash":"pv`)
		required.NoError(t, json.Unmarshal([]byte(names.Replace(string(data))), to))
	}
	lists := func(h *history) map[string][]object {
		all := map[string][]object{"deployments": {h.workload()}}
		for _, r := range h.revisions {
			all["replicasets"] = append(all["replicasets"], h.revision(r))
		}
		return all
	}
	var records []v1alpha1.PodCrash
	var primary map[string][]object
	rename(p.records, &records)
	rename(lists(p), &primary)
	owners := []object{{"apiVersion": "flagger.app/v1beta1", "kind": owner, "controller": true}}
	primary["deployments"][0]["metadata"].(object)["ownerReferences"] = owners
	h.records = append(h.records, records...)
	c := h.installed(41 * day).cluster(t)
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		list := path.Base(r.URL.Path)
		if primary[list] == nil {
			return h.serve(w, r)
		}
		w.Header().Set("Content-Type", "application/json")
		return json.NewEncoder(w).Encode(object{"items": slices.Concat(lists(h)[list], primary[list])}) == nil
	}
	return c
}

func TestCrashesOfThePrimaryCountForTheCanary(t *testing.T) {
	canary := func() *history { // v2 was never promoted
		return newHistory(deployment).version("v1", 60*day, 1).version("v2", 9*day, 2).version("v3", 12*minute, 3).
			runs("v3", 1, 12*minute)
	}
	primary := func() *history { return newHistory(deployment).version("v1", 59*day, 1).runs("v1", 3, 59*day) }
	gate := []string{"gate", "deployment/web"}

	c := canary().crash("v3", minute).withPrimary(t, primary().crash("v1", daily...), "Canary")
	c.Expect(0, []string{"no new crash", "first seen 19 days ago in v1"}, gate...)
	a := c.App()
	a.Config.APIServer = &c.HTTP.URL
	s, err := cluster.Connect(a)
	required.NoError(t, err)
	groups, err := s.FindGroups(t.Context(), "shop", cluster.Target{Workload: "deployment/web"})
	required.NoError(t, err)
	if isNew, doubt := crashgroup.Novelty(&groups[0], groups, clustertest.Now); isNew || doubt != "" {
		t.Errorf("Novelty = %t, %q; want that lists know the crash of the primary too", isNew, doubt)
	}

	canary().crash("v3", minute).withPrimary(t, primary().crash("v1", daily...), "Database").Expect(8, nil, gate...)
	canary().crash("v2", 9*day-minute).crash("v3", minute).withPrimary(t, primary(), "Canary").
		Expect(8, []string{"ago in v2", "image v1 → v3"}, gate...)

	idle := canary()
	idle.pods = nil
	idle.withPrimary(t, primary(), "Canary").Expect(4, []string{"has no pod"}, gate...)
	promoted := primary().version("v3", 5*minute, 2).runs("v3", 3, 5*minute).crash("v3", minute)
	idle.withPrimary(t, promoted, "Canary").Expect(8, []string{"group/web-primary-"}, gate...)
}
