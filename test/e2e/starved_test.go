// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/required"
)

// These tests keep the default of --answer-timeout.

const (
	unansweredTotal    = "coredump_nodehandler_unanswered_total"
	kernelDroppedTotal = "coredump_nodehandler_kernel_dropped_total"
)

// On a full node, the node handler gets only its request of 50m. A quota has the same effect, and
// leaves the CPUs to the cluster. The large core keeps the node handler busy during the other
// crashes.
func TestLimitsHoldWithOnlyTheRequestedCPU(t *testing.T) {
	f := &shared
	f.load(t, poolImage)
	f.deploy(t, recommended)
	f.awaitReady(t)
	large := f.namespace(t, "large")
	loop := f.namespace(t, "loop")
	optedOut := f.namespace(t, "opted-out")
	once := f.namespace(t, "once")
	f.admin(t, "label", "namespace", optedOut, "coredump.example.io/capture=disabled")
	before := f.metrics(t)

	unlimit := limitNodeHandler(t)
	f.awaitEnd(t, f.create(t, pipe, crashing(large, "large", "/crash", "-m", "256")))
	repeats := f.create(t, pipe, ofWorkload(crashing(loop, "repeats", "/crash", "-m", "4", "-c", "20", "-p", "2000")))
	f.awaitEnd(t, f.create(t, pipe, crashing(optedOut, "secret", "/crash", "-m", "4", "-c", "5", "-p", "6000")))
	f.awaitEnd(t, repeats)
	other := f.create(t, pipe, crashing(once, "other", "/crash", "-m", "4"))
	newBug := f.create(t, pipe, ofWorkload(pool(loop, "new-bug", "single", "1")))
	f.awaitEnd(t, other)
	f.awaitCrashCount(t, newBug, 1)
	unlimit() // the uploads would take minutes

	f.awaitCrashCount(t, repeats, 20)
	await(t, func(context.Context) error { return emptySpool() })
	f.awaitDumps(t, f.cluster.Admin, repeats, 3)
	f.awaitCompleteCore(t, newBug)
	f.awaitCompleteCore(t, other)
	await(t, func(context.Context) error {
		if programs, _ := filepath.Glob(filepath.Join(f.store.Data(), "_modules", once, "*", "*.zst")); len(programs) != 1 {
			return fmt.Errorf("the store has the programs %q of %s, want its static program", programs, once)
		}
		return nil
	})
	after := f.metrics(t)
	if n := after[unansweredTotal] - before[unansweredTotal]; n != 0 {
		t.Errorf("%v cores were kept without a decision, want none", n)
	}
	if stored, _ := filepath.Glob(filepath.Join(f.store.Data(), optedOut, "*")); len(stored) != 0 {
		t.Errorf("the store has %q, want nothing of a namespace that has opted out", stored)
	}
}

// Each crash of the noisy tenant would occupy one of the kernel's 64 pipes for five seconds.
func TestP5_FrozenNodeHandlerCostsAnotherTenantNoRecord(t *testing.T) {
	f := &shared
	f.load(t, poolImage)
	f.deploy(t, recommended)
	f.awaitReady(t)
	noisy := f.namespace(t, "noisy")
	quiet := f.namespace(t, "quiet")
	before := f.metrics(t)

	thaw := freezeNodeHandler(t)
	for range 2 {
		pod := f.create(t, pipe, ofWorkload(pool(noisy, "pool", "steady", "10")))
		f.awaitPod(t, noisy, pod.Name, podRunning)
	}
	other := f.create(t, pipe, crashing(quiet, "other", "/crash", "-c", "2"))
	f.awaitEnd(t, other)
	f.admin(t, "delete", "pods", "-n", noisy, "--all")
	await(t, func(context.Context) error { // those that get an answer would count for the hour
		if pids := processes("corepipe.*", ""); len(pids) > 0 {
			return fmt.Errorf("the corepipes %v still wait for an answer", pids)
		}
		return nil
	})
	thaw()

	f.awaitCrashCount(t, other, 2)
	await(t, func(context.Context) error { return emptySpool() })
	after := f.metrics(t)
	if n := after[kernelDroppedTotal] - before[kernelDroppedTotal]; n != 0 {
		t.Errorf("the kernel has dropped %v crashes, want none", n)
	}
	if n := after[unansweredTotal] - before[unansweredTotal]; n < 15 {
		t.Fatalf("%v cores were kept without a decision, but the test needs more than the hourly limit", n)
	}
	f.awaitCompleteCore(t, f.create(t, pipe, ofWorkload(crashing(noisy, "new-bug", "/crash"))))
}

func TestWaitForTheDecisionLeavesTimeForTheCopy(t *testing.T) {
	f := &shared
	f.deploy(t, pipe.with("--capture-timeout=2s"))
	f.awaitReady(t)
	ns := f.namespace(t, "unanswered")
	before := f.metrics(t)

	thaw := freezeNodeHandler(t)
	pod := f.create(t, pipe, crashing(ns, "app", "/crash", "-m", "4"))
	f.awaitEnd(t, pod)
	thaw()

	f.awaitCompleteCore(t, pod)
	f.awaitCount(t, before, unansweredTotal, 1)
}

// ofWorkload makes a pod share the hourly limits with the other such pods of its namespace. It
// replaces the name.
func ofWorkload(pod *corev1.Pod) *corev1.Pod {
	pod.Name = ""
	pod.GenerateName = "workload-"
	return pod
}

// awaitCrashCount waits until the records of a pod count n crashes.
func (f *fixture) awaitCrashCount(t *testing.T, pod *corev1.Pod, n int) {
	t.Helper()
	await(t, func(ctx context.Context) error {
		records, err := f.crashes(ctx, f.cluster.Admin, pod.Namespace, pod.Name)
		count := 0
		for _, record := range records {
			count += int(record.Count())
		}
		if err == nil && count != n {
			err = fmt.Errorf("the records of %s count %d crashes, want %d", pod.Name, count, n)
		}
		return err
	})
}

// awaitCompleteCore waits for the only dump of a pod, which must be a complete core.
func (f *fixture) awaitCompleteCore(t *testing.T, pod *corev1.Pod) {
	t.Helper()
	d := f.awaitDumps(t, f.cluster.Admin, pod, 1)[0]
	if d.Spec.DumpKind() != v1alpha1.KindCore || d.Status.Truncated || d.Status.Size == 0 {
		t.Errorf("%s has the status %+v, want a complete core", d.Name, d.Status)
	}
}

// limitNodeHandler limits the node handler to 5 ms of CPU time in each 100 ms; see
// disturbNodeHandler.
func limitNodeHandler(t *testing.T) (unlimit func()) {
	t.Helper()
	const setQuota = `v1=$(sed -n 's/^[0-9]*:cpu\(,cpuacct\)\?://p' "/proc/$1/cgroup")
		if [ -n "$v1" ]; then echo "$2" >"/sys/fs/cgroup/cpu$v1/cpu.cfs_quota_us"
		else echo "$3" >"/sys/fs/cgroup$(sed -n 's/^0:://p' "/proc/$1/cgroup")/cpu.max"; fi`
	return disturbNodeHandler(t, `set "$1" 5000 5000;`+setQuota, `set "$1" -1 max;`+setQuota)
}

// freezeNodeHandler stops the process of the node handler; see disturbNodeHandler. Its liveness
// probe allows that for a minute.
func freezeNodeHandler(t *testing.T) (thaw func()) {
	t.Helper()
	return disturbNodeHandler(t, `kill -STOP "$1"`, `kill -CONT "$1"`)
}

// disturbNodeHandler runs a script with the process ID of the node handler. The script undo runs
// when the returned function is called, or when the test ends.
func disturbNodeHandler(t *testing.T, script, undo string) func() {
	t.Helper()
	pids := nodeHandlers()
	if len(pids) != 1 {
		t.Fatalf("the node handlers have the process IDs %v, want one", pids)
	}
	_, err := onNode(script, pids[0])
	required.NoError(t, err)
	end := sync.OnceFunc(func() {
		_, err := onNode(undo, pids[0])
		required.NoError(t, err)
	})
	t.Cleanup(end)
	return end
}
