// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestLateStatusDoesNotHideTheStoredLog(t *testing.T) {
	for _, nextRun := range []string{"", clustertest.Now.Format(time.RFC3339) + " starting again\n"} {
		c := clustertest.New(t, Command)
		c.Exit("pay-0", time.Hour, "FATAL no ledger")
		skipped := c.Exit("pay-0", time.Minute, "")
		c.Restarted(time.Minute)
		c.PodLogs[skipped.Spec.ContainerID] = nextRun
		expectLog(c, "starting\nFATAL no ledger\n", "similar crash", skipped.Name)
	}
}

func TestRecordedRunDoesNotEndAgain(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Exit("pay-0", time.Hour, "FATAL no ledger")
	end := c.Restarted(time.Hour, "FATAL no ledger").LastTerminationState.Terminated
	end.FinishedAt = metav1.NewTime(clustertest.Now.Add(-time.Minute))
	for _, sameRun := range []bool{true, false} {
		if !sameRun {
			end.ContainerID = "containerd://other"
		}
		c.Expect(0, nil, "info", "pay")
		if warned := strings.Contains(c.Out.String()+c.Err.String(), "has ended after this record"); warned == sameRun {
			t.Errorf("info warns of a later end: %t; want that only for another run than %q", warned, end.ContainerID)
		}
	}
}

func TestLateStatusDoesNotHideTheLogOfAnEarlierCore(t *testing.T) {
	c := clustertest.New(t, Command)
	dotNetWithFullHeap(c)
	s := &situation{Cluster: c, record: newestRecord(c)}
	s.continueLoop()
	for id := range c.PodLogs { // the kubelet serves the next run, which has not logged yet
		c.PodLogs[id] = ""
	}
	c.Expect(0, []string{".NET heap is full", "similar crash"}, "info", pay)
	c.Expect(0, []string{".NET heap is full"}, "info")
}
