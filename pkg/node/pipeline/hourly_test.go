// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"fmt"
	"syscall"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

// newLimitedFixture returns a node with the default limits for workloads, and one for namespaces.
func newLimitedFixture(t *testing.T, perNamespace int) *fixture {
	return newFixture(t, func(o *testOptions) {
		o.Admitter = admission.New(admission.Config{Capture: true, MaxSize: 1 << 30,
			MaxPerHour: 10, MaxPerLocation: 3, MaxPerNamespace: perNamespace, MaxConcurrent: 4})
	})
}

// podNamed returns a pod without an owner. Its container has a probe that starts a process.
func podNamed(name string) identity.Container {
	c := checkout()
	c.Pod = name
	c.Exec = identity.ExecKubelet
	return c
}

// These functions describe the process that crashes.
func asServer(*spool.Meta)     {}
func asEntered(m *spool.Meta)  { m.PID, m.Entered = 9, true }
func asQuitting(m *spool.Meta) { m.PID, m.Signal = 9, int32(syscall.SIGQUIT) }

// coresOf lets a process crash once in each function, and returns the number of its cores.
func (f *fixture) coresOf(t *testing.T, c identity.Container, process func(*spool.Meta), functions ...string) int {
	t.Helper()
	cores := 0
	f.identity.result = c
	for _, function := range functions {
		w, crash := f.begin(t)
		process(&crash.Meta)
		must(t, w.WriteMeta(&crash.Meta))
		f.Decide(t.Context(), crash)
		d := f.traced(t, w, crash, function)
		f.end(t, w, crash, outcomeOf(d))
		if d.Action == capture.Keep {
			cores++
		}
	}
	return cores
}

// bugs returns n different functions.
func bugs(n int) (functions []string) {
	for i := range n {
		functions = append(functions, fmt.Sprint("bug", i))
	}
	return functions
}

func TestIncidentalProcessesLeaveTheServerItsFirstCore(t *testing.T) {
	for name, test := range map[string]struct {
		noisy   func(*spool.Meta)
		exec    identity.ExecUse
		perHour string
		want    int
	}{
		"probe or hook":        {asEntered, identity.ExecKubelet, "", 1},
		"kubectl exec":         {asEntered, identity.ExecUsers, "", 1},
		"child with SIGQUIT":   {asQuitting, identity.ExecUsers, "", 1},
		"worker":               {func(m *spool.Meta) { m.PID = 9 }, identity.ExecKubelet, "", 0},
		"shared PID namespace": {asEntered, "", "", 0},
		"limit of the tenant":  {asEntered, identity.ExecKubelet, "10", 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newLimitedFixture(t, 100)
			cache := podNamed("cache")
			cache.Exec = test.exec
			if test.perHour != "" {
				cache.Annotations = map[string]string{admission.KeyMaxPerHour: test.perHour}
			}
			if got := f.coresOf(t, cache, test.noisy, bugs(11)...); got != 10 {
				t.Errorf("11 crashes of the noisy process get %d cores, want 10", got)
			}
			if got := f.coresOf(t, cache, asServer, "serve", "save"); got != test.want {
				t.Errorf("then 2 crashes of the server get %d cores, want %d", got, test.want)
			}
		})
	}
}

// The first process of a CI agent is sleep, and all its tests run under kubectl exec.
func TestEnteredProcessesHaveNoLowerLimit(t *testing.T) {
	f := newLimitedFixture(t, 16)
	agent := podNamed("agent")
	agent.Exec = identity.ExecUsers
	if got := f.coresOf(t, agent, asEntered, bugs(9)...); got != 9 {
		t.Errorf("9 different tests get %d cores, want 9", got)
	}
	for i := range 3 {
		f.coresOf(t, podNamed(fmt.Sprint("other", i)), asServer, "serve")
	}
	if got := f.coresOf(t, podNamed("second"), asEntered, "test"); got != 1 {
		t.Errorf("after 12 of the namespace's 16 cores, the first crash of another agent gets %d cores, want 1", got)
	}
}

// podOf returns the pod of a run. kind is "" for a pod without an owner.
func podOf(kind, run string) identity.Container {
	c := podNamed(run + "-x7k2p")
	if kind != "" {
		c.Owner = &v1alpha1.OwnerReference{Kind: kind, Name: run}
	}
	return c
}

func TestCronJobWithOneBugLeavesCoresForOthers(t *testing.T) {
	f := newLimitedFixture(t, 100)
	cores := 0
	for minute := range 34 {
		cores += f.coresOf(t, podOf("Job", fmt.Sprint("sync-", 29384756+minute)), asServer, "sync", "sync", "sync")
	}
	if cores != 3 {
		t.Errorf("34 runs with 3 crashes each get %d cores, want 3", cores)
	}
	others := []identity.Container{podNamed("web"), podOf("Job", "sync-repaired"), podOf("Job", "report-29384756")}
	for _, c := range others {
		if got := f.coresOf(t, c, asServer, "sync"); got != 1 {
			t.Errorf("then the same crash in %s gets %d cores, want 1", c.Pod, got)
		}
	}
}

func TestRunsShareTheirLimitsOnlyIfTheyRunTheSameCode(t *testing.T) {
	for name, test := range map[string]struct {
		kind, prefix, workloadName string
		want                       int
	}{
		"CronJob":                 {"Job", "sync-293847", "", 3},
		"task of Airflow":         {"", "etl-load-", "etl.load", 3},
		"pod with generateName":   {"", "run-", "run", 3},
		"Job with generateName":   {"Job", "nightly-", "nightly", 3},
		"Jobs with other numbers": {"Job", "build-", "", 12},
		"CI runner":               {"EphemeralRunner", "arm-runner-", "", 12},
		"ReplicaSets":             {"ReplicaSet", "web-567894", "", 12}, // a hash can have eight digits
	} {
		t.Run(name, func(t *testing.T) {
			f := newLimitedFixture(t, 100)
			cores := 0
			for i := range 12 {
				c := podOf(test.kind, fmt.Sprint(test.prefix, 10+i))
				c.WorkloadName = test.workloadName
				cores += f.coresOf(t, c, asServer, "load")
			}
			if cores != test.want {
				t.Errorf("12 runs with the same crash get %d cores, want %d", cores, test.want)
			}
		})
	}
}

func TestJobGetsACoreInItsRecreatedNamespace(t *testing.T) {
	f := newLimitedFixture(t, 100)
	job := podOf("Job", "e2e")
	if got := f.coresOf(t, job, asServer, "login", "login", "login", "login"); got != 3 {
		t.Errorf("4 equal crashes get %d cores, want 3", got)
	}
	job.NamespaceUID = "recreated"
	if got := f.coresOf(t, job, asServer, "login"); got != 1 {
		t.Errorf("the same crash in the recreated namespace gets %d cores, want 1", got)
	}
}
