// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

// runner returns a pod that runs once.
func runner(name string) identity.Container {
	c := podNamed(name)
	c.Task = true
	return c
}

// endingWith describes a child that ends with a signal.
func endingWith(signal syscall.Signal, sameProgram bool) func(*spool.Meta) {
	return func(m *spool.Meta) { m.PID, m.Signal, m.RunsParentsProgram = 9, int32(signal), sameProgram }
}

var asDeathTest = endingWith(syscall.SIGABRT, true)

func TestOnlyProbableDeathTestsGetHalfOfTheLimitAndShareAWorkload(t *testing.T) {
	for name, test := range map[string]struct {
		process  func(*spool.Meta)
		change   func(*identity.Container)
		cores    int
		workload string
	}{
		"abort":                {asDeathTest, nil, 5, "pod/one-off-tasks"},
		"trap on amd64":        {endingWith(syscall.SIGILL, true), nil, 5, "pod/one-off-tasks"},
		"trap on arm64":        {endingWith(syscall.SIGTRAP, true), nil, 5, "pod/one-off-tasks"},
		"fault of a worker":    {endingWith(syscall.SIGSEGV, true), nil, 10, "pod/runner"},
		"unknown signal":       {endingWith(0, true), nil, 10, "pod/runner"},
		"abort under a script": {endingWith(syscall.SIGABRT, false), nil, 10, "pod/runner"},
		"server or Job":        {asDeathTest, func(c *identity.Container) { c.Task = false }, 10, "pod/runner"},
		"owner with a random name": {asDeathTest, func(c *identity.Container) {
			c.Owner = &v1alpha1.OwnerReference{Kind: "TaskRun", Name: "build-x7k2p"}
		}, 5, "taskrun/one-off-tasks"},
		"owner with a lasting name": {asDeathTest, func(c *identity.Container) {
			c.Owner = &v1alpha1.OwnerReference{Kind: "TaskRun", Name: "nightly"}
		}, 10, "taskrun/nightly"},
		"task of Airflow": {asDeathTest, func(c *identity.Container) {
			c.Labels = map[string]string{"dag_id": "etl", "task_id": "load"}
			c.WorkloadName = "etl.load"
		}, 10, "pod/etl.load"},
		"limit of 1": {asDeathTest, func(c *identity.Container) {
			c.Annotations = map[string]string{admission.KeyMaxPerHour: "1"}
		}, 1, "pod/one-off-tasks"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newLimitedFixture(t, 100)
			pod := runner("runner")
			if test.change != nil {
				test.change(&pod)
			}
			if got := f.coresOf(t, pod, test.process, bugs(11)...); got != test.cores {
				t.Errorf("11 crashes get %d cores, want %d", got, test.cores)
			}
			f.scanOnce(t)
			if len(f.reports) != 11 {
				t.Fatalf("%d crashes are reported, want 11", len(f.reports))
			}
			for _, c := range f.reports {
				record := c.PodCrash()
				if dump := c.CoreDump(); record.Workload() != test.workload || dump.Workload() != test.workload {
					t.Errorf("the record and the dump belong to %s and %s, want %s", record.Workload(), dump.Workload(), test.workload)
				}
				wantReserved := c.Suppressed() != "" && test.cores < 10
				if message := record.Status.Core.Message; strings.Contains(message, "the other half is reserved") != wantReserved {
					t.Errorf("the record has the message %q, want the reserved half: %t", message, wantReserved)
				}
			}
		})
	}
}

func TestDeathTestsLeaveCoresForOtherCrashes(t *testing.T) {
	f := newLimitedFixture(t, 20)
	cores := 0
	for i := range 4 {
		cores += f.coresOf(t, runner(fmt.Sprint("runner-", i)), asDeathTest, bugs(11)...)
	}
	if cores != 10 {
		t.Errorf("the death tests of 4 pods get %d of the namespace's 20 cores, want 10", cores)
	}
	for name, process := range map[string]func(*spool.Meta){"runner-0": asServer, "runner-3": endingWith(syscall.SIGABRT, false), "other": asServer} {
		if got := f.coresOf(t, runner(name), process, "discount"); got != 1 {
			t.Errorf("then a bug in %s gets %d cores, want 1", name, got)
		}
	}
}
