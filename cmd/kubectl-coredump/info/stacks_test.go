// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestInfoMarksThreadsThatHang(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Deadlock("checkout", "transfer", time.Minute).Status.Summary.HangRole = v1alpha1.HangBlocked
	c.Expect(0, []string{"Stack of the first thread [blocked]\n", "Thread 8 [deadlocked]\n  #0  transfer"}, "info", "--all", "checkout")
}
