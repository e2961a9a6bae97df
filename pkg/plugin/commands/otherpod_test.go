// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestFileOfAnotherPodSaysSo(t *testing.T) {
	for pod, want := range map[string]string{"pay-0": "ago, run", "pay-1": "ago in another pod, run"} {
		c := clustertest.New(t, Command)
		end := clustertest.ExitCode.Record(c.Exit("pay-0", time.Hour, "bye"))
		c.File(pod, "app.jfr", 5*time.Hour, nil).Spec.Owner = end.Spec.Owner
		c.Expect(0, []string{"To download app.jfr, the newest file of the workload, from 5 hours " + want}, "info", "sts/pay")
	}
}
