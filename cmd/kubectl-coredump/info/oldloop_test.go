// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestInfoExplainsALaterEndOfAnOldLoop(t *testing.T) {
	const waits, missing = "it can wait on the node", "This end has no record"
	c := clustertest.New(t, Command)
	due := new(ago(-5 * time.Minute))
	c.Crash("checkout", 25*time.Minute, clustertest.Limited).Status.RepeatsDueTime = due
	ended(c, 137, "OOMKilled")
	c.Expect(0, []string{"out of memory", missing}, "info", "checkout")
	ended(c, 139, "Error")
	c.Expect(0, []string{"ended 2 minutes ago", waits}, "info", "checkout")
	lacks(t, c, missing)
	*due = ago(5 * time.Minute)
	c.Expect(0, []string{missing}, "info", "checkout")
	c.Crash("checkout", 20*time.Minute, v1alpha1.CoreStatus{State: v1alpha1.CorePending})
	c.Expect(0, []string{waits}, "info", "checkout")
}
