// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"fmt"
	"testing"
	"testing/synctest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestHeapDumpsOfACronJobShareOneHourlyLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := newNode(t)
		for minute := range 12 {
			n := newNode(t) // with the pod of this run
			n.Admitter = first.Admitter
			n.owner = &v1alpha1.OwnerReference{Kind: "Job", Name: fmt.Sprint("sync-", 29384756+minute)}
			n.play(t, "run java_pid1.hprof settle")
			if minute < limits.MaxPerHour {
				n.expectNames(t, "java_pid1.hprof", "")
			} else {
				n.expectNames(t, "", "java_pid1.hprof")
			}
		}
	})
}
