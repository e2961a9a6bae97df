// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestModeNoneHasOnlyTheRightsThatItNeeds(t *testing.T) {
	t.Parallel()
	all := render(t, "--set=capture.mode=none,capture.storeModules=true,capture.nodeSetup=true")
	checkFlags(t, all)
	spec := pod(t, all, "nodehandler").Spec
	want := []string{"/var/coredump", "/run/containerd", "/var/log/pods", "/run", "/sys/fs/cgroup"}
	var paths []string
	for _, v := range spec.Volumes {
		if v.HostPath != nil {
			paths = append(paths, v.HostPath.Path)
		}
	}
	if !slices.Equal(paths, want) || spec.HostPID {
		t.Errorf("the node handler mounts %q with hostPID %t, want %q without it", paths, spec.HostPID, want)
	}
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		if s := c.SecurityContext; s.Privileged != nil || len(s.Capabilities.Add) > 0 {
			t.Errorf("the container %s has privileges or capabilities: %v", c.Name, s)
		}
	}
}

// Helm would wait for the pods of a hook, which cannot start if the trial has failed for its images
// or its Pod Security level.
func TestModeNoneNeedsNoPodToUninstall(t *testing.T) {
	t.Parallel()
	for _, obj := range render(t, "--set=capture.mode=none") {
		if m, ok := obj.(metav1.Object); ok && strings.Contains(m.GetAnnotations()["helm.sh/hook"], "delete") {
			t.Errorf("%T %s is a hook of helm uninstall, want none", obj, m.GetName())
		}
	}
}
