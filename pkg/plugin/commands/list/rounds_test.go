// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestGroupsOfDeletedWorkloadsNeedFewRequestsInSequence(t *testing.T) {
	c := clustertest.New(t, Command)
	c.DeletedWorkloads(20)
	rounds := c.Rounds(t, "list", "--group", "-o", "json")
	if deleted := strings.Count(c.Out.String(), `"deleted": true`); rounds == 0 || rounds > 6 || deleted != 20 {
		t.Errorf("list --group sends %d requests in sequence, and finds %d deleted workloads; want 1 to 6, and 20", rounds, deleted)
	}
}
