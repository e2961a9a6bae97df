// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

func TestGate(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	c.Expect(0, []string{"no crash in 10 minutes with 3 new pods of deployment/checkout\n"}, "gate", "deploy/checkout")
	c.CrashVersion("checkout-v2-a", "v2", time.Minute)
	c.CrashVersion("checkout-v2-b", "v2", 2*time.Minute)
	c.Expect(8, []string{"2 of 3 new pods crash in parse (http.c:212), first seen 2 minutes ago", "unknown\nCause: SIGSEGV in parse (http.c:212)\nFor details, run kubectl coredump info group/checkout-"},
		"gate", "deployment/checkout", "--since=10m")
	c.Expect(8, nil, "gate", "deployment/checkout", "-o", "json")
	var r Result
	if err := json.Unmarshal(c.Out.Bytes(), &r); err != nil || len(r.Crashes) != 1 || r.Crashes[0].Kind != New || r.Crashes[0].Pods != 2 || r.Pods != 3 || r.Message == "" {
		t.Errorf("gate -o json: %v; want a message and one new crash in 2 of 3 pods:\n%s", err, &c.Out)
	}
	c.CrashVersion("checkout-v1-a", "v1", 20*24*time.Hour)
	c.Expect(0, []string{"no new crash, but 2 of 3 new pods crash in parse (http.c:212), first seen 20 days ago"}, "gate", "deployment/checkout")
	for _, pod := range []string{"c", "d", "e"} {
		c.CrashVersion("checkout-v2-"+pod, "v2", time.Minute)
	}
	c.Expect(0, []string{"much more often than earlier versions"}, "gate", "deployment/checkout")
	c.Expect(8, []string{"much more often than earlier versions"}, "gate", "deployment/checkout", "--fail-if-worse")
}

// Pipelines distinguish a crash from a check that was impossible.
func TestGateReportsThatItCannotCheck(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Expect(2, []string{"specify one workload, for example deployment/checkout"}, "gate")
	c.Expect(2, []string{`invalid workload "job/checkout": must be deployment/NAME`}, "gate", "job/checkout")
	c.Expect(2, []string{"stored crash is named checkout in namespace shop"}, "gate", "checkout")
	c.Expect(2, []string{"--output must be json"}, "gate", "deployment/checkout", "-o", "yaml")
	c.Expect(4, []string{"stored crash is named deployment/checkout in namespace shop"}, "gate", "deployment/checkout")
	c.Expect(4, []string{"deployment/Web does not exist in namespace shop"}, "gate", "deploy/Web") // as in release 21d51f4
	d := c.RollOut(0)
	c.Expect(4, []string{"deployment/checkout has no pod of the new version yet"}, "gate", "deployment/checkout")
	c.Expect(4, []string{"deployment/checkout has no pod of the new version yet"}, "gate", "checkout")
	d.Spec.Template.Spec.Containers[0].Image = "v3"
	c.Expect(4, []string{"the rollout of deployment/checkout has not started yet"}, "gate", "deployment/checkout")
	d.Spec.Paused = true
	c.Expect(4, []string{"deployment/checkout is paused, and its new version has not started"}, "gate", "deployment/checkout")
	c.RollOut(3)
	c.Denied["list replicasets"] = true
	c.Expect(3, []string{"you (alice) cannot list replicasets in namespace shop", "ClusterRole view"}, "gate", "deployment/checkout")
	c.Expect(3, []string{"you (alice) cannot list replicasets in namespace shop"}, "gate", "checkout")
	c.Denied = map[string]bool{"list coredumps": true}
	c.Expect(3, []string{"you (alice) cannot list coredumps in namespace shop"}, "gate", "deployment/checkout")
	c.Denied = nil
	c.Serve = func(rw http.ResponseWriter, r *http.Request) bool {
		denied := strings.HasSuffix(r.URL.Path, "/replicasets")
		if denied {
			clustertest.Refuse(rw, apierrors.NewForbidden(schema.GroupResource{Group: "apps", Resource: "replicasets"}, "", nil))
		}
		return denied
	}
	c.Expect(3, []string{"read the versions of deployment/checkout: replicasets.apps is forbidden"}, "gate", "deployment/checkout")
}

func TestGateComparesStrippedBuilds(t *testing.T) {
	t.Setenv("DEBUGINFOD_URLS", "")
	c := clustertest.New(t, Command)
	c.RollOut(3)
	v1 := stacktest.Build(t, 1)
	v2 := stacktest.Build(t, 64)
	gate := []string{"gate", "deployment/checkout", "--symbol-path=" + v2, "--symbol-path=" + v1}
	c.CrashStripped("checkout-v1-a", "v1", 20*24*time.Hour, v1, "parse")
	c.CrashStripped("checkout-v2-a", "v2", time.Minute, v2, "parse")
	c.Expect(1, []string{"cannot be compared", "--symbol-path"}, gate[:2]...)
	c.Expect(1, []string{"parse (http.c:2), which cannot be compared", "warning: no symbols for /app/server"}, gate[:3]...)
	c.Expect(0, []string{"no new crash, but 1 of 3 new pods crashes in parse (http.c:2), first seen 20 days ago"}, gate...)
	c.CrashStripped("checkout-v2-b", "v2", time.Minute, v2, "render")
	c.Expect(8, []string{"1 of 3 new pods crashes in render (http.c:3), first seen"}, gate...)
}

func TestCauseOfAtMostThreeNewGroupsIsPrinted(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	for i, function := range []string{"parse", "render", "store", "route"} {
		c.CrashVersion("checkout-v2-"+function, "v2", time.Minute)
		c.Crashes[i].Status.Summary.Frames[0].Function = function
		c.Expect(8, nil, "gate", "deployment/checkout")
		if got := strings.Count(c.Out.String(), "Cause: "); got != min(i+1, 3) {
			t.Errorf("with %d new groups, gate prints\n%swant the cause of each, and at most three", i+1, &c.Out)
		}
	}
}
