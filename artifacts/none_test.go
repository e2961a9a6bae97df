// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
)

func TestModeNoneHasOnlyTheRightsThatItNeeds(t *testing.T) {
	t.Parallel()
	all := render(t, "--set=capture.mode=none,capture.storeModules=true,capture.nodeSetup=true")
	checkFlags(t, all)
	for name, want := range map[string][]string{
		"coredump-nodehandler": {"/var/coredump", "/run/containerd", "/var/log/pods", "/sys/fs/cgroup"},
		"coredump-uninstall":   {"/var"},
	} {
		spec := get[*appsv1.DaemonSet](t, all, name).Spec.Template.Spec
		var paths []string
		for _, v := range spec.Volumes {
			if v.HostPath != nil {
				paths = append(paths, v.HostPath.Path)
			}
		}
		if !slices.Equal(paths, want) || spec.HostPID {
			t.Errorf("%s mounts %q with hostPID %t, want %q without it", name, paths, spec.HostPID, want)
		}
		for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
			if s := c.SecurityContext; s.Privileged != nil || len(s.Capabilities.Add) > 0 {
				t.Errorf("the container %s of %s has privileges or capabilities: %v", c.Name, name, s)
			}
		}
	}
}
