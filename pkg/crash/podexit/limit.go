// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Limit returns the limit that the kubelet applies to a container: its own, or else the limit of
// the whole pod. It is zero if neither has one.
func Limit(pod *corev1.Pod, c *corev1.Container, name corev1.ResourceName) resource.Quantity {
	limit := c.Resources.Limits[name]
	if limit.IsZero() && pod.Spec.Resources != nil {
		return pod.Spec.Resources.Limits[name]
	}
	return limit
}

// MemoryLimit returns the Limit for memory in bytes.
func MemoryLimit(pod *corev1.Pod, c *corev1.Container) int64 {
	limit := Limit(pod, c, corev1.ResourceMemory)
	return limit.Value()
}

// LimitMayHaveChanged reports whether an ended run can have had another memory limit than the spec
// has now. A resize raises the generation of a pod, as do other changes. It cannot remove a limit.
func LimitMayHaveChanged(pod *corev1.Pod, container string) bool {
	spec, _ := find(pod, container)
	return pod.Generation > 1 && MemoryLimit(pod, spec) > 0
}
