// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/pkg/crash/podexit"
)

func TestContainerWithoutAMemoryLimitHasTheLimitOfItsPod(t *testing.T) {
	limit := func(size string) corev1.ResourceRequirements {
		return corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(size)}}
	}
	p := &corev1.Pod{Spec: corev1.PodSpec{
		Resources:  new(limit("64Mi")),
		Containers: []corev1.Container{{Name: "app"}, {Name: "proxy", Resources: limit("16Mi")}},
	}}
	for name, want := range map[string]int64{"app": 64 << 20, "proxy": 16 << 20} {
		onNode := convertPod(p).container(name).MemoryLimit
		inPlugin := podexit.FromPod(p, name, &corev1.ContainerStateTerminated{}, false).MemoryLimit
		if onNode != want || inPlugin != want {
			t.Errorf("%s has the limit %d on the node and %d in the plugin, want %d", name, onNode, inPlugin, want)
		}
	}
}
