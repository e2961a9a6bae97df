// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"net/http"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/budget"
	"example.io/coredump/test/required"
)

func TestListsShareTheMemoryBudget(t *testing.T) {
	memory := budget.New(32 << 20)
	f := start(t, func(c *Config) { c.Memory = memory })
	for i := range 800 {
		f.record("shop", "web-0", i, pending)
	}
	f.record("bank", "web-0", 1, pending)
	status := func(path, accept string, want int) {
		t.Helper()
		f.eventually("the end of the previous list", func() bool { return f.metric(`coredump_apiserver_memory_budget_bytes{use="requests"}`) == 0 })
		if code, _, body := f.try("admin", "GET", path, "Accept", accept); code != want {
			t.Errorf("GET %s as %s: %d %.200s, want %d", path, accept, code, body, want)
		}
	}
	const refusals = `coredump_apiserver_memory_refusals_total{reason="too_large"}`
	before := f.metric(refusals)
	status(shopCrashes, "application/json", http.StatusOK)
	status(shopCrashes, "application/yaml", http.StatusRequestEntityTooLarge)
	status(shopCrashes+"?limit=1000", "application/yaml", http.StatusOK)
	if f.metric(refusals) == before {
		t.Error("the refusal is not counted")
	}

	for range 2 { // until 200 KiB are left for the objects of a list
		required.NoError(t, memory.Begin("shop").Wait(t.Context(), 11<<20-100<<10))
	}
	f.fails("admin", shopCrashes, http.StatusTooManyRequests, "try again later")
	var list v1alpha1.PodCrashList
	if f.get("admin", api+"/namespaces/bank/podcrashes", &list); len(list.Items) != 1 {
		t.Errorf("another namespace has %d crashes, want 1", len(list.Items))
	}
}
