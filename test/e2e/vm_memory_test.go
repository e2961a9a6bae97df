// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e && vm

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/required"
)

// With cgroup v2, the kubelet sets memory.oom.group: if the dump of a worker exceeds the memory
// limit, the kernel kills all processes of the container.

// The kernel allocates each page of shared memory that it writes to a core.
func TestUnusedSharedMemoryOfWorkerDoesNotKillContainerInVM(t *testing.T) {
	for name, mib := range map[string]int{"small core": 40, "core above 64 MiB": 96} {
		t.Run(name, func(t *testing.T) {
			c := shared.crashWorker(t, "shared", mib)
			memory := filepath.Join(t.TempDir(), "memory")
			out := gdb(t, c.program, c, "dump binary memory "+memory+" shared shared+shared_size")
			want := make([]byte, mib<<20)
			copy(want, "first")
			copy(want[len(want)/2:], "middle")
			copy(want[len(want)-4096:], "last")
			if got, err := os.ReadFile(memory); err != nil || !bytes.Equal(got, want) {
				t.Errorf("the core has %d bytes of shared memory (%v), want %d MiB of zeros with three words\n%s", len(got), err, mib, out)
			}
		})
	}
}

// The kernel charges the pages in the pipe to the container. With systemd-coredump and Linux 6.1,
// this container survives with 80 KiB of free memory, but not with 64 KiB.
func TestWorkerNearMemoryLimitDoesNotKillContainerInVM(t *testing.T) {
	for _, kib := range []int{600, 96} {
		t.Run(fmt.Sprint(kib, " KiB free"), func(t *testing.T) { shared.crashWorker(t, "free", kib) })
	}
}

// crashWorker runs crash/worker.c in a container with 24 MiB. It checks that the container survives
// the crash, and returns the core.
func (f *fixture) crashWorker(t *testing.T, kind string, size int) core {
	t.Helper()
	f.deploy(t, pipe)
	ns := f.namespace(t, fmt.Sprint("worker-", kind, "-", size))
	user := f.user(t, ns)
	pod := f.create(t, pipe, f.worker(t, ns, kind, size))
	end := f.awaitEnd(t, pod)
	if log := f.admin(t, "logs", "-n", ns, pod.Name); log != "crashing\n" {
		t.Fatalf("the container ended with code %d (%s) before the crash, and printed %q", end.ExitCode, end.Reason, log)
	}
	if end.ExitCode != 0 || end.Reason != "Completed" {
		t.Fatalf("the container ended with code %d (%s), want a parent that survives the crash of its worker", end.ExitCode, end.Reason)
	}
	c := f.download(t, user, f.awaitDump(t, pipe, user, pod))
	c.program = program("worker")
	checkCore(t, c, 1, 1)
	return c
}

// worker returns the pod for crashWorker, and loads its image.
func (f *fixture) worker(t *testing.T, ns, kind string, size int) *corev1.Pod {
	t.Helper()
	const name = "registry.example.com/worker:1"
	build := exec.CommandContext(t.Context(), f.machine.Tool("gcc"), "-O0", "-g", "-static", "-pthread", "-Wall", "-Werror", "-o", program("worker"), "crash/worker.c")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("compile worker.c: %v\n%s", err, out)
	}
	required.NoError(t, f.node.LoadImage(t.Context(), name, image.Image{Files: map[string]string{"worker": program("worker")}}))
	pod := distroless(crashing(ns, "worker", "/worker", kind, fmt.Sprint(size)))
	pod.Spec.Containers[0].Image = name
	pod.Spec.Containers[0].Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("24Mi")}
	// By default the pod has the same limit, and reaches it first because of its pause container.
	pod.Spec.Resources = &corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("256Mi")}}
	return pod
}
