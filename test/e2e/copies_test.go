// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestPodsReceiveCopiesOfTheirDumps(t *testing.T) {
	f := &shared
	f.deploy(t, pipe)
	ns := f.namespace(t, "copies")
	user := f.user(t, ns)

	t.Run("with node handler", func(t *testing.T) { testCopies(t, ns, user) })
	t.Run("without node handler", func(t *testing.T) { testCopyWithoutNodeHandler(t, ns, user) })
}

// testCopies checks the annotation core-pattern, which requests a copy in a volume of the pod. A
// second container and an ephemeral container read it.
func testCopies(t *testing.T, ns, user string) {
	f := &shared
	pod := f.create(t, pipe, copying(t, ns, "copied", "/crash", "-m", "8", "-t", "4"))
	d := f.awaitDump(t, pipe, user, pod)
	f.awaitCopy(t, pod, "reader", d)

	now, err := f.client(t).CoreV1().Pods(ns).Get(t.Context(), pod.Name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	reader := pod.Spec.Containers[1]
	now.Spec.EphemeralContainers = []corev1.EphemeralContainer{{
		Name: "later", Image: crashImage, ImagePullPolicy: corev1.PullNever, Command: reader.Command, VolumeMounts: reader.VolumeMounts, SecurityContext: reader.SecurityContext}}
	if _, err := f.client(t).CoreV1().Pods(ns).UpdateEphemeralContainers(t.Context(), pod.Name, now, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	f.awaitCopy(t, pod, "later", d)
}

// testCopyWithoutNodeHandler checks that the copy is also written if the node handler is not
// running during the crash.
func testCopyWithoutNodeHandler(t *testing.T, ns, user string) {
	f := &shared
	pod := f.create(t, pipe, copying(t, ns, "copied-away", "/crash", "-w", "-m", "8"))
	f.awaitPod(t, ns, pod.Name, podRunning)
	await(t, func(context.Context) error {
		requests, err := os.ReadFile(filepath.Join(watched, ".spool", "copies.json"))
		if err == nil && !strings.Contains(string(requests), string(pod.UID)) {
			err = fmt.Errorf("the pod is not in copies.json: %s", requests)
		}
		return err
	})
	restore := f.removeNodeHandler(t)
	pid, err := processOf(pod, "crash")
	if err == nil {
		err = syscall.Kill(pid, syscall.SIGTERM)
	}
	if err != nil {
		t.Fatal(err)
	}
	await(t, func(context.Context) error {
		if syscall.Kill(pid, 0) == nil {
			return fmt.Errorf("process %d still runs", pid)
		}
		return nil
	})
	restore()
	f.awaitCopy(t, pod, "reader", f.awaitDump(t, pipe, user, pod))
	if n := f.countEvents(t, pod, "CoreDumpCopyFailed"); n != 0 {
		t.Errorf("%d Events CoreDumpCopyFailed, want none", n)
	}
}

// copying returns a pod with a copy of its dumps in a volume, which a second container reads. A
// copy needs a share of its file system to be free, so the volume is not on the disk of this
// machine.
func copying(t *testing.T, ns, name string, command ...string) *corev1.Pod {
	t.Helper()
	const dumps = "/dumps"
	volume := &corev1.HostPathVolumeSource{Path: filepath.Join(dir, ns, name)}
	mountExt4(t, volume.Path)
	mustRun(t, "chmod", "777", volume.Path) // like an emptyDir
	pod := distroless(crashing(ns, name, command...))
	pod.Annotations = map[string]string{"coredump.example.io/core-pattern": dumps + "/core-%e-%p"}
	pod.Spec.Volumes = []corev1.Volume{{Name: "dumps", HostPath: volume}}
	pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "dumps", MountPath: dumps}}
	reader := pod.Spec.Containers[0]
	reader.Name = "reader"
	reader.Command = []string{"/reader", dumps + "/core-*"}
	pod.Spec.Containers = append(pod.Spec.Containers, reader)
	return pod
}

// awaitCopy waits until a container of the pod has read a copy of the dump.
func (f *fixture) awaitCopy(t *testing.T, pod *corev1.Pod, container string, d v1alpha1.CoreDump) {
	t.Helper()
	want := fmt.Sprintf("%s %d\n", d.Status.SHA256, d.Status.Size)
	await(t, func(ctx context.Context) error {
		out, err := f.cluster.Kubectl(ctx, f.cluster.Admin, "logs", "-n", pod.Namespace, pod.Name, "-c", container)
		if err == nil && !strings.Contains(string(out), want) {
			err = fmt.Errorf("%s read %q, want %q", container, out, want)
		}
		return err
	})
}
