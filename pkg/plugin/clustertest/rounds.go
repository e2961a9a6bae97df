// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"fmt"
	"testing"
	"time"
)

// Rounds runs a command line with the clock of package synctest, and returns the length of its
// longest sequence of requests. The command must succeed, and must not use the network itself.
func (c *Cluster) Rounds(t *testing.T, args ...string) int {
	t.Helper()
	const delay = 50 * time.Millisecond
	took := c.Slowly(t, Delay(delay, ""), func(t *testing.T) {
		if code := c.RunIn(t.Context(), args...); code != 0 {
			t.Errorf("%v: exit code %d, want 0:\n%s", args, code, &c.Err)
		}
	})
	return int(took / delay)
}

// DeletedWorkloads adds a group for each of n Deployments that no longer exist.
func (c *Cluster) DeletedWorkloads(n int) {
	for i := range n {
		name := fmt.Sprint("preview", i)
		g := c.Group(name+"-1", "parse", 3, time.Hour)
		g.Spec.Workload = "deployment/" + name
		g.Labels = map[string]string{"app": name}
	}
}
