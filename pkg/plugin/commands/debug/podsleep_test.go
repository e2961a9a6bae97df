// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"os/exec"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// TestDebuggersOpenDumpsInPods in test/e2e runs the replacement for sleep.

// Release 5eb836a2 did not need these programs, and a crashed image with sleep still does not.
func TestDebuggerImageCanLackUnameAndChmod(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "sh", "-c", writeSleep())
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + cmd.Dir}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("the init container ends with %v, want success:\n%s", err, out)
	}
}

func TestMissingImageOfInitContainerIsExplained(t *testing.T) {
	waiting := func(reason string) []corev1.ContainerStatus {
		return []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}}
	}
	running, reason, err := podState(&corev1.Pod{Status: corev1.PodStatus{
		Phase: corev1.PodPending, InitContainerStatuses: waiting("ImagePullBackOff"), ContainerStatuses: waiting("PodInitializing"),
	}})
	if running || err != nil || !strings.Contains(reason, "ImagePullBackOff") {
		t.Errorf("podState = %t, %q, %v; want a pod that waits with ImagePullBackOff", running, reason, err)
	}
}
