// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// crashTest is a pod that crashes, and a check of its dump.
type crashTest struct {
	name  string
	pod   *corev1.Pod
	check func(t *testing.T, d v1alpha1.CoreDump)
}

// checkCrashes checks the dumps of several pods. All pods start at once, because the tests mostly
// wait for them.
func (f *fixture) checkCrashes(t *testing.T, m mode, user string, tests []crashTest) {
	t.Helper()
	for i := range tests {
		tests[i].pod = f.create(t, m, tests[i].pod)
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) { test.check(t, f.awaitDump(t, m, user, test.pod)) })
	}
}

// testCrashes contains the tests for all modes: each crash results in a record with the correct pod
// and the correct bytes, whatever the restrictions of the pod are.
func testCrashes(t *testing.T, m mode) {
	f := &shared
	ns := f.namespace(t, string(m.mode)+"-crashes")
	other := f.namespace(t, string(m.mode)+"-others")
	user, otherUser := f.user(t, ns), f.user(t, other)

	loop := crashing(ns, "loop", "/crash", "-s", "1")
	loop.Spec.RestartPolicy = corev1.RestartPolicyAlways
	loop = f.create(t, m, loop)
	deleted := f.create(t, m, crashing(ns, "deleted", "/crash", "-w", "-m", "64"))
	twin := f.create(t, m, crashing(other, "twin", "/crash", "-m", "3"))

	golang := crashing(ns, "go", "/gocrash")
	golang.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "GOTRACEBACK", Value: "crash"}}
	// The runtime sends SIGABRT to itself. The kernel ignores it for the first process of a PID
	// namespace (pid_namespaces(7)), so the process would only exit.
	golang.Spec.ShareProcessNamespace = new(true)
	hostNetwork := crashing(ns, "host-network", "/crash")
	hostNetwork.Spec.HostNetwork = true
	nested := crashing(ns, "nested", "/crash", "-n", "-m", "2")
	tests := []crashTest{
		{"C program with 14 threads", crashing(ns, "threads", "/crash", "-t", "14", "-m", "8"), func(t *testing.T, d v1alpha1.CoreDump) {
			checkProcess(t, d, "crash", "SIGSEGV")
			checkCore(t, f.download(t, user, d), 8, 14)
			if m.mode != v1alpha1.CaptureFile {
				checkThreads(t, d, f.context(t, user, d)["proc/threads"])
			}
		}},
		{"Go program", golang, func(t *testing.T, d v1alpha1.CoreDump) {
			checkProcess(t, d, "gocrash", "SIGABRT")
			if s := d.Status.Summary; m.mode != v1alpha1.CaptureFile && (s == nil || !strings.HasPrefix(s.Text, "null pointer in main.checkout (main.go:")) {
				t.Errorf("summary %+v", s)
			}
			want := "main.checkout"
			if f.machine.Variant() == "arm64" { // there, gdb stops at the signal handler of Go
				want = "runtime.dieFromSignal"
			}
			if out := gdb(t, program("gocrash"), f.download(t, user, d), "thread apply all bt"); !strings.Contains(out, want) {
				t.Errorf("no %s in:\n%s", want, out)
			}
		}},
		{"pod without optional permissions", distroless(crashing(ns, "distroless", "/crash")), func(t *testing.T, d v1alpha1.CoreDump) {
			checkCore(t, f.download(t, user, d), 1, 1)
			checkStack(t, m, d)
		}},
		{"pod in the host network", hostNetwork, func(t *testing.T, d v1alpha1.CoreDump) {
			checkCore(t, f.download(t, user, d), 1, 1)
		}},
		{"process in its own namespaces", nested, func(t *testing.T, d v1alpha1.CoreDump) {
			checkCore(t, f.download(t, user, d), 2, 1)
		}},
		{"pods with the same name in two namespaces", crashing(ns, "twin", "/crash", "-m", "2"), func(t *testing.T, d v1alpha1.CoreDump) {
			checkCore(t, f.download(t, user, d), 2, 1)
			checkCore(t, f.download(t, otherUser, f.awaitDump(t, m, otherUser, twin)), 3, 1)
			if _, err := f.dumps(t.Context(), user, other, "twin"); err == nil {
				t.Error("a user can list the dumps of another namespace")
			}
		}},
	}
	if f.machine.Variant() == "selinux" { // the policy forbids containers to create a user namespace
		tests = slices.DeleteFunc(tests, func(test crashTest) bool { return test.pod == nested })
	}
	f.checkCrashes(t, m, user, tests)
	t.Run("crash loop", func(t *testing.T) {
		var dumps []v1alpha1.CoreDump
		await(t, func(ctx context.Context) (err error) {
			if dumps, err = f.dumps(ctx, user, ns, "loop"); err == nil && len(dumps) < 3 {
				err = fmt.Errorf("%d dumps, want 3", len(dumps))
			}
			return err
		})
		f.admin(t, "delete", "pod", "-n", ns, "loop", "--wait=false")
		containers := map[string]bool{}
		for _, d := range dumps {
			f.checkRecord(t, m, loop, d)
			containers[d.Spec.ContainerID] = true
		}
		if m.identity == v1alpha1.IdentityVerified && len(containers) != len(dumps) {
			t.Errorf("%d dumps of %d containers", len(dumps), len(containers))
		}
	})
	t.Run("pod that crashes while it is deleted", func(t *testing.T) {
		f.awaitPod(t, ns, "deleted", podRunning)
		f.admin(t, "delete", "pod", "-n", ns, "deleted", "--wait=false")
		d := f.awaitDump(t, m, user, deleted)
		checkCore(t, f.download(t, user, d), 64, 1)
		checkStack(t, m, d)
	})
}

// checkProcess checks the process in the record.
func checkProcess(t *testing.T, d v1alpha1.CoreDump, executable, signal string) {
	t.Helper()
	if p := d.Spec.Process; filepath.Base(p.Executable) != executable || p.SignalName != signal || p.PID == 0 {
		t.Errorf("process %+v, want %s and %s", p, executable, signal)
	}
}

// checkThreads checks the names of the threads in the crash context of crash.c with 14 threads. The
// IDs must be those in the core.
func checkThreads(t *testing.T, d v1alpha1.CoreDump, names string) {
	t.Helper()
	if s := d.Status.Summary; s == nil || !strings.Contains(names, fmt.Sprintf("\n%d \"crash\"\n", s.TID)) ||
		!strings.HasPrefix(names, fmt.Sprintf("%d \"crash\"\n", d.Spec.Process.PID)) || strings.Count(names, ` "worker"`) != 12 {
		t.Errorf("summary %+v, names of the threads:\n%s", s, names)
	}
}

// checkStack checks that the summary of a crash of crash.c has the functions that crashed.
func checkStack(t *testing.T, m mode, d v1alpha1.CoreDump) {
	t.Helper()
	const want = "null pointer in crash_here (crash.c:"
	if s := d.Status.Summary; m.mode != v1alpha1.CaptureFile && (s == nil || !strings.HasPrefix(s.Text, want)) {
		t.Errorf("summary %+v, want %s", s, want)
	}
}

// testUnchangedPods contains the tests for modes that need no changes to pods.
func testUnchangedPods(t *testing.T, m mode) {
	f := &shared
	ns := f.namespace(t, string(m.mode)+"-all")
	user := f.user(t, ns)

	t.Run("record has a crash summary", func(t *testing.T) {
		pod := f.create(t, m, crashing(ns, "summary", "/crash", "-t", "14"))
		d := f.awaitDump(t, m, user, pod)
		s := d.Status.Summary
		if s == nil || s.Threads != 14 || !strings.HasPrefix(s.Text, "null pointer in crash_here (crash.c:") || len(s.Frames) == 0 || s.Signature == "" {
			t.Errorf("summary %+v", s)
		}
		if d.Spec.ContainerID == "" || d.Spec.ImageID == "" || d.Spec.Process.HostPID == 0 {
			t.Errorf("the record lacks data of the container runtime: %+v", d.Spec)
		}
		await(t, func(ctx context.Context) error { return f.event(ctx, ns, "summary", "CoreDumpCaptured") })
	})
	t.Run("opted-out pod has no dump", func(t *testing.T) {
		pod := crashing(ns, "opted-out", "/crash")
		pod.Annotations = map[string]string{"coredump.example.io/capture": "disabled"}
		f.create(t, m, pod)
		f.awaitPod(t, ns, "opted-out", podEnded)
		// Crashes are processed in order. If the later dump exists, the earlier one would exist,
		// too.
		f.awaitDump(t, m, user, f.create(t, m, crashing(ns, "after", "/crash")))
		if dumps, err := f.dumps(t.Context(), user, ns, "opted-out"); err != nil || len(dumps) != 0 {
			t.Errorf("%d dumps (%v), want none", len(dumps), err)
		}
	})
}

func testCrashOfHost(t *testing.T, m mode) {
	f := &shared
	ns := f.namespace(t, string(m.mode)+"-host")
	user := f.user(t, ns)
	before := f.admin(t, "get", "coredumps", "-A", "-o", "name")
	out, err := onNode(`ulimit -c unlimited; "$1" -m 4 & wait $! || echo $! $?`, program("crash"))
	var pid, status int
	if _, _ = fmt.Sscan(out, &pid, &status); status != 128+int(syscall.SIGSEGV) {
		t.Fatalf("ended with the status %d (%v), want SIGSEGV", status, err)
	}
	checkCore(t, f.awaitHostCore(t, pid), 4, 1)
	f.awaitDump(t, m, user, f.create(t, m, crashing(ns, "after-host", "/crash")))
	if after := f.admin(t, "get", "coredumps", "-A", "-o", "name"); strings.Count(after, "\n") != strings.Count(before, "\n")+1 {
		t.Errorf("the dump of a host process became a record:\n%s", after)
	}
}

// event returns nil if the pod has an Event with the reason.
func (f *fixture) event(ctx context.Context, namespace, pod, reason string) error {
	client, err := f.cluster.Client(f.cluster.Admin)
	if err != nil {
		return err
	}
	events, err := client.EventsV1().Events(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	var all []string
	for _, e := range events.Items {
		if e.Regarding.Kind == "Pod" && e.Regarding.Name == pod {
			if e.Reason == reason {
				return nil
			}
			all = append(all, e.Reason)
		}
	}
	return fmt.Errorf("no Event %s of %s/%s, only %q", reason, namespace, pod, all)
}
