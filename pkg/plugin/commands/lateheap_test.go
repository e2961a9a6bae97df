// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/clustertest"
)

// expectWithout checks that the output of the last command has none of the texts.
func expectWithout(c *clustertest.Cluster, texts ...string) {
	c.Helper()
	for _, text := range texts {
		if out := c.Out.String() + c.Err.String(); strings.Contains(out, text) {
			c.Errorf("the command prints this, want no %q:\n%s", text, out)
		}
	}
}

func TestNewestRunOfALoopDecidesAboutAFullHeap(t *testing.T) {
	const (
		probe  = "Liveness probe failed: context deadline exceeded"
		proven = "full heap, 10 seconds before the kill: java.lang.OutOfMemoryError: Java heap space\n"
		hang   = "If the program hangs"
	)
	for name, test := range map[string]struct {
		lastEnd       time.Duration // 0 if the pod is deleted
		log           string
		want, without []string
	}{
		"recorded run": {5 * time.Minute, heapSpace, []string{proven, "from another run): " + probe}, []string{hang}},
		"later run":    {time.Minute, heapSpace, []string{proven, "from another run): " + probe}, []string{hang}},
		"real hang":    {time.Minute, "waiting for a lock", []string{"waiting for a lock", probe, hang}, []string{"full heap"}},
		"deleted pod":  {0, "", []string{"full heap (similar crash): java.lang.OutOfMemoryError", probe, hang}, []string{"full heap, "}},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			c.Logs[c.Exit("pay-0", 30*time.Minute, heapSpace).Name].Lines = []string{probe}
			c.Exit("pay-0", 5*time.Minute, "")
			for i := range c.Crashes {
				c.Crashes[i].Spec.Process.Exit.Code = 143
				c.Crashes[i].Spec.Process.Exit.Ending = v1alpha1.EndingLivenessProbe
				crash.SetExit(&c.Crashes[i], nil)
			}
			if test.lastEnd > 0 {
				end := c.Restarted(test.lastEnd).LastTerminationState.Terminated
				end.ExitCode = 143
				end.StartedAt.Time = end.FinishedAt.Add(-time.Minute)
				c.PodLogs[end.ContainerID] = end.FinishedAt.Add(-10*time.Second).Format(time.RFC3339) + " " + test.log + "\n"
			}
			c.Expect(0, test.want, "info", "statefulset/pay")
			expectWithout(c, test.without...)
		})
	}
}
