// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestCommandsSayThatRecordsCanBeRemoved(t *testing.T) {
	c := clustertest.New(t, Command)
	c.TerminalWidth = 120
	for _, pod := range []string{"gone", "a", "b"} {
		c.CrashVersion(pod, "v1", 5*time.Hour)
	}
	gone := c.Crashes[0]
	c.GroupOf(&gone).Status.Count = 576
	c.Crashes = c.Crashes[1:]
	c.Expect(4, []string{"can be removed after some hours", "list --group -n shop"}, "info", gone.Name)
	c.Expect(4, []string{"its crash groups can remain", "list --group -n shop"}, "info", "gone")
	for _, args := range [][]string{{"list"}, {"list", "--group", "a"}, {"list", "--group", "gone"}, {"list", "--group", "--facts", "-lapp=a"}} {
		c.Expect(0, []string{"count only the stored records"}, args...)
	}
	if c.Expect(0, []string{"576"}, "list", "--group", "checkout", "--since=1h"); c.Err.Len() > 0 {
		t.Errorf("got %q for the total of a group, want no note", &c.Err)
	}
}
