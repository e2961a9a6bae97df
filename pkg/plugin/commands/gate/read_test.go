// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"maps"
	"net/http"
	"path"
	"testing"
)

// With other selectors, the server reads the records of all workloads in the namespace.
func TestGateRequestsOnlyItsWorkload(t *testing.T) {
	want := map[string]string{
		"podcrashes": "status.workload=deployment/web;status.workload=deployment/web;", "coredumps": "status.workload=deployment/web;", "crashgroups": "spec.workload=deployment/web;spec.workload=deployment/web;",
	}
	got := map[string]string{}
	h := upgrade().installed(41*day).crash("v2", minute)
	c := h.cluster(t)
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if resource := path.Base(r.URL.Path); want[resource] != "" {
			got[resource] += r.URL.Query().Get("fieldSelector") + ";"
		}
		return h.serve(w, r)
	}
	c.Expect(8, nil, "gate", "deployment/web")
	if !maps.Equal(got, want) {
		t.Errorf("gate lists with the field selectors %q, want %q", got, want)
	}
}
