// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/node/pod/admission"
)

// unshareImage contains sh, cat, unshare and /crash.
const unshareImage = "registry.example.com/unshare:1"

func buildUnshare(t *testing.T) image.Image {
	i := imageWith(t, "sh", "cat", "unshare")
	i.Files["crash"] = program("crash")
	return i
}

// leaveCgroup moves the shell to the root of each hierarchy in /cgroups, prints its cgroups, and
// runs /crash. It then succeeds, because unshare would repeat a signal.
const leaveCgroup = `
	if [ -e /cgroups/cgroup.procs ]; then set -- /cgroups; else set -- /cgroups/*; fi
	for hierarchy; do echo 0 >"$hierarchy/cgroup.procs"; done
	cat /proc/self/cgroup
	/crash || true`

// crashInInnerContainer runs a privileged pod until its end. Like a container of Docker with cgroup
// v2, its crashing process has a new PID namespace, and a cgroup outside of the pod's.
func (f *fixture) crashInInnerContainer(t *testing.T, m mode, ns string) *corev1.Pod {
	t.Helper()
	f.load(t, unshareImage)
	pod := crashing(ns, "builder", "unshare", "--pid", "--fork", "sh", "-c", leaveCgroup)
	c := &pod.Spec.Containers[0]
	c.Image = unshareImage
	c.SecurityContext = &corev1.SecurityContext{Privileged: new(true)}
	c.VolumeMounts = []corev1.VolumeMount{{Name: "cgroups", MountPath: "/cgroups"}}
	pod.Spec.Volumes = []corev1.Volume{{Name: "cgroups", HostPath: &corev1.HostPathVolumeSource{Path: "/sys/fs/cgroup"}}}
	pod = f.create(t, m, pod)
	f.awaitEnd(t, pod)
	if log := f.admin(t, "logs", "-n", ns, pod.Name); !strings.Contains(log, ":/\n") || strings.Contains(log, "kubepods") {
		t.Fatalf("the process prints %q, want cgroups outside of pods", log)
	}
	return pod
}

func testInnerContainer(t *testing.T, m mode) {
	f := &shared
	ci, bank := f.namespace(t, string(m.mode)+"-inner"), f.namespace(t, string(m.mode)+"-inner-bank")
	f.admin(t, "label", "namespace", bank, admission.KeyCapture+"=disabled")
	traces := func() string { // the cores that wait, and those of the previous core handler
		out, _ := onNode(`find "$1"/.spool/incoming "$1"/.spool/ready "$2" /var/lib/systemd/coredump -name '*core*' -type f 2>/dev/null`, watched, hostCores())
		return out
	}
	f.awaitUploads(t)
	before, counts := traces(), f.metrics(t)

	pod := f.crashInInnerContainer(t, m, bank)
	f.awaitCount(t, counts, fmt.Sprintf(`coredump_nodehandler_suppressed_total{namespace=%q,reason="opted-out"}`, bank), 1)
	tenant{bank, pod, pod}.checkNothingStored(t)
	if after := traces(); after != before {
		t.Errorf("after an opt-out, the node has these cores:\n%s\nwant only the earlier ones:\n%s", after, before)
	}

	user := f.user(t, ci)
	checkCore(t, f.download(t, user, f.awaitDump(t, m, user, f.crashInInnerContainer(t, m, ci))), 1, 1)
}
