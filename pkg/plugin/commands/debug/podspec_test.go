// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestDebugPodFitsQuota(t *testing.T) {
	d := &v1alpha1.CoreDump{}
	for _, access := range []string{accessImage, accessProcess} {
		resources, err := podResources(map[string]string{"cpu": "0"}, map[string]string{"memory": "8Gi", "ephemeral-storage": "1Gi"})
		if err != nil {
			t.Fatal(err)
		}
		defaults, err := podResources(nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, container := range newPod(d, "app:v1", &options{imageAccess: access, resources: defaults}).Spec.Containers {
			// A quota for CPU and memory requires all four.
			for _, list := range []corev1.ResourceList{container.Resources.Requests, container.Resources.Limits} {
				if list.Cpu().IsZero() || list.Memory().IsZero() {
					t.Errorf("%s: container %s has the resources %v", access, container.Name, container.Resources)
				}
			}
		}
		debugger := newPod(d, "app:v1", &options{imageAccess: access, resources: resources}).Spec.Containers[0].Resources
		if debugger.Limits.Memory().String() != "8Gi" || debugger.Limits.Cpu().String() != "2" || !debugger.Requests.Cpu().IsZero() ||
			debugger.Limits.StorageEphemeral().String() != "1Gi" {
			t.Errorf("the debugger has the resources %v", debugger)
		}
	}
}

// Namespaces can enforce the level "restricted" of the Pod Security Standards.
func TestDebugPodIsRestricted(t *testing.T) {
	evaluator, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, access := range []string{accessImage, accessProcess} {
		pod := newPod(&v1alpha1.CoreDump{}, "registry.example.io/checkout:v1",
			&options{image: "gdb", imageAccess: access, holdCommand: []string{"sleep", "infinity"}})
		result := policy.AggregateCheckResults(evaluator.EvaluatePod(api.LevelVersion{Level: api.LevelRestricted, Version: api.LatestVersion()}, &pod.ObjectMeta, &pod.Spec))
		if !result.Allowed {
			t.Errorf("the pod for --image-access=%s violates the restricted level: %s", access, result.ForbiddenDetail())
		}
	}
}

func TestDebugPodHasReadOnlyRootsAndAWritableTmp(t *testing.T) {
	dump := &v1alpha1.CoreDump{Status: v1alpha1.CoreDumpStatus{Size: 8 << 30}}
	for _, access := range []string{accessImage, accessProcess} {
		spec := newPod(dump, "app:v1", &options{imageAccess: access, holdCommand: defaultHoldCommand}).Spec
		for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
			if readOnly := c.SecurityContext.ReadOnlyRootFilesystem; readOnly == nil || !*readOnly {
				t.Errorf("%s: container %s can write to its root, want a read-only one", access, c.Name)
			}
		}
		mounts := spec.Containers[0].VolumeMounts
		isTmp := func(v corev1.Volume) bool {
			mounted := slices.ContainsFunc(mounts, func(m corev1.VolumeMount) bool {
				return m.Name == v.Name && m.MountPath == "/tmp" && !m.ReadOnly
			})
			return mounted && v.EmptyDir.SizeLimit.Value() > dump.Status.Size
		}
		if !slices.ContainsFunc(spec.Volumes, isTmp) {
			t.Errorf("%s: the debugger mounts %v, want /tmp with space for a copy of the core", access, mounts)
		}
	}
}
