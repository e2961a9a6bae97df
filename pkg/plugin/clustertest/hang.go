// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Deadlock adds a snapshot without a dump. Its main thread is healthy, and another one waits for
// itself in a function.
func (c *Cluster) Deadlock(pod, function string, age time.Duration) *v1alpha1.PodCrash {
	c.Helper()
	snapshot := c.Crash(pod, age, Limited)
	snapshot.Spec.Process.Snapshot = true
	snapshot.Spec.Process.Signal = 0
	snapshot.Spec.Process.SignalName = ""
	snapshot.Status.Summary = &v1alpha1.CrashSummary{
		Text:      "Snapshot of a running process with 2 threads",
		Hang:      "Deadlock: thread 8 waits in " + function + " (bank.cc:31) for a mutex that it holds itself",
		HangTitle: "Deadlock in " + function + " (bank.cc:31)",
		Frames:    []v1alpha1.CrashFrame{{Function: "main", File: "bank.cc", Line: 64}},
		Stacks: []v1alpha1.ThreadStack{{
			Count: 1, ThreadIDs: []int64{8}, HangRole: v1alpha1.HangDeadlocked,
			Frames: []v1alpha1.CrashFrame{{Function: function, File: "bank.cc", Line: 31}},
		}},
	}
	return snapshot
}
