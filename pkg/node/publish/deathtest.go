// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"slices"
	"syscall"

	"example.io/coredump/pkg/crash/crashgroup"
)

// failedChecks are the signals of abort and __builtin_trap. The latter depends on the processor.
var failedChecks = []syscall.Signal{syscall.SIGABRT, syscall.SIGILL, syscall.SIGTRAP}

// MayBeDeathTest reports whether the crash looks like a death test: a child of a test program that
// fails a check on purpose, as in EXPECT_DEATH of GoogleTest. The workers of servers and Jobs abort
// in the same way, so only pods that run once and have no lasting name count.
//
// It needs only Meta and Container, so its result is known before the core is read.
func (c *Crash) MayBeDeathTest() bool {
	pod := &c.Container
	isOneOff := pod.Task && !crashgroup.HasLastingName(pod.Labels, pod.Owner, pod.WorkloadName)
	return isOneOff && c.Meta.RunsParentsProgram && slices.Contains(failedChecks, syscall.Signal(c.Meta.Signal))
}
