// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestListShowsThatRepeatsCanWait(t *testing.T) {
	const note = "Further repeats can wait on its node"
	due := new(metav1.NewTime(clustertest.Now.Add(5 * time.Minute)))
	c := clustertest.New(t, Command)
	c.Crash("checkout", 25*time.Minute, clustertest.Limited).Status.RepeatsDueTime = due
	c.Crash("checkout", 20*time.Minute, clustertest.Limited)
	c.Group("checkout-1", "parse", 576, 20*time.Minute).Status.RepeatsDueTime = due
	c.Expect(0, []string{"20m (x2+)", note}, "list")
	c.Expect(0, []string{"25m (x1+)", note}, "list", "--since=10m")
	c.Expect(0, []string{"576+", note}, "list", "--group", "--since=10m")

	due.Time = clustertest.Now.Add(-5 * time.Minute)
	c.Expect(0, []string{"20m (x2)"}, "list")
	c.Expect(0, []string{"No matching"}, "list", "--since=10m")
	c.Expect(0, []string{"576 "}, "list", "--group")
	if strings.Contains(c.Err.String(), note) {
		t.Errorf("list prints %q, want no note after the repeats were due", &c.Err)
	}
}
