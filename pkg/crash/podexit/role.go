// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Role is what the spec of a pod says about the ends of a container. Nodes save it as JSON.
type Role struct {
	// Init is true for an init container other than a sidecar.
	Init bool `json:"init,omitempty"`
	// Helper is true for sidecars and ephemeral containers, which the kubelet stops last.
	Helper bool `json:"helper,omitempty"`
	// MustSucceed is true for init containers and for those of a Job, except for helpers.
	MustSucceed bool `json:"mustSucceed,omitempty"`
	// ProbeAfter is the shortest run that a liveness or startup probe can end, or 0 without one.
	ProbeAfter time.Duration `json:"probeAfter,omitempty"`
}

// RoleOf returns the role of the container with a name.
func RoleOf(pod *corev1.Pod, name string) Role {
	c, init := find(pod, name)
	if c == nil {
		return Role{Helper: true}
	}
	sidecar := init && c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
	owner := metav1.GetControllerOf(pod)
	job := owner != nil && owner.Kind == "Job"
	r := Role{Helper: sidecar}
	if !sidecar {
		r.Init = init
		r.MustSucceed = init || job
	}
	for _, p := range []*corev1.Probe{c.LivenessProbe, c.StartupProbe} {
		if p != nil {
			r.ProbeAfter = min(cmp.Or(r.ProbeAfter, failsAfter(p)), failsAfter(p))
		}
	}
	return r
}

// failsAfter returns the time that a probe needs to fail, which is above 0. It allows two seconds,
// because the kubelet knows the start of a container only in whole seconds.
func failsAfter(p *corev1.Probe) time.Duration {
	seconds := int64(p.InitialDelaySeconds) + int64(p.FailureThreshold-1)*int64(p.PeriodSeconds) - 2
	return max(time.Duration(seconds)*time.Second, 1)
}

// find returns the container or init container with a name, or nil.
func find(pod *corev1.Pod, name string) (c *corev1.Container, init bool) {
	named := func(c corev1.Container) bool { return c.Name == name }
	if i := slices.IndexFunc(pod.Spec.InitContainers, named); i >= 0 {
		return &pod.Spec.InitContainers[i], true
	}
	if i := slices.IndexFunc(pod.Spec.Containers, named); i >= 0 {
		return &pod.Spec.Containers[i], false
	}
	return nil, false
}
