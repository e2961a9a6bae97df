// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
)

// failingPods returns a cluster with pods that are named app-000, app-001 and so on.
func failingPods(t *testing.T, n int) *clustertest.Cluster {
	c := clustertest.New(t, Command)
	for i := range n {
		c.End(c.Pod(fmt.Sprintf("app-%03d", i), time.Hour, false), 1, time.Second, "FATAL: the shard is gone")
	}
	return c
}

func TestFirstPageHasTheDetailsThatATerminalOmits(t *testing.T) {
	const pods = 30
	page := firstPage(failingPods(t, pods))
	if got := strings.Count(page, " is gone"); got != pods || strings.Contains(page, "--facts") {
		t.Errorf("the page quotes %d logs, want %d, and no flag of a command:\n%s", got, pods, page)
	}
}

func TestFilterFindsAFailureBeyondTheLimitOfThePage(t *testing.T) {
	c := failingPods(t, 300)
	page := firstPage(c)
	rest := fmt.Sprintf("Not shown: %d failing workloads. Use the filter", 300-strings.Count(page, `"failure"`))
	if !strings.Contains(page, rest) || strings.Contains(page, "app-299") || len(page) >= 100_000 {
		t.Errorf("want a page below 100 KB with %q, and without app-299:\n%s", rest, page)
	}
	if page := pageAt(c, "?filter=namespace:shop+app-299"); strings.Count(page, `"failure"`) != 1 || !strings.Contains(page, "pod/app-299") {
		t.Errorf("with the filter, want only the failure of app-299:\n%s", page)
	}
}
