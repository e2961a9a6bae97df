// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"example.io/coredump/pkg/util/budget"
)

// A client can create any number of cached values, one for each workload that it selects.
func TestLongRequestsLeaveNoMemoryOutsideOfTheBudget(t *testing.T) {
	const requests, length, limit = 100, 500_000, 8 << 20
	liveHeap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties each sync.Pool
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for name, query := range map[string]string{
		"unknown parameter": "fieldSelector=spec.workload=deployment/w%d&unknown=%s",
		"workload":          "stacks=false&fieldSelector=spec.workload=deployment/w%d%s",
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t, func(c *Config) { c.Memory = budget.New(limit) })
			f.record("shop", "web-0", 1, pending)
			before := liveHeap()
			for i := range requests {
				path := api + "/namespaces/shop/crashgroups?" + fmt.Sprintf(query, i, strings.Repeat("a", length))
				if code, _, body := f.try("admin", "GET", path); code != http.StatusOK {
					t.Fatalf("request %d: %d %.200s, want 200", i, code, body)
				}
			}
			if kept := liveHeap() - before; kept > requests*length/2 {
				t.Errorf("the server keeps %d MiB, want at most about its budget of %d MiB", kept>>20, limit>>20)
			}
		})
	}
}
