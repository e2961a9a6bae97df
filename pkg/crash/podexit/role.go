// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"cmp"
	"slices"
	"strings"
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
	// Ephemeral is true for a container of kubectl debug.
	Ephemeral bool `json:"ephemeral,omitempty"`
	// Always is true if the restart policy Always of the pod applies to the container.
	Always bool `json:"always,omitempty"`
	// MustSucceed is true for init containers, for the containers of a Job, and for containers that
	// restart after a failure. It is false for helpers.
	MustSucceed bool `json:"mustSucceed,omitempty"`
	// Job is true if a Job controls the pod.
	Job bool `json:"job,omitempty"`
	// Task is true if the pod runs to its end and no Job controls it. It is false for init
	// containers.
	Task bool `json:"task,omitempty"`
	// Workflow is true if Argo Workflows controls the pod. It stops sidecars and daemons with a
	// signal, without the kubelet.
	Workflow bool `json:"workflow,omitempty"`
	// Interactive is true with stdin or tty, as for kubectl run -it.
	Interactive bool `json:"interactive,omitempty"`
	// Limited is true if the pod has a limit for its storage, or runs once and has a deadline.
	Limited bool `json:"limited,omitempty"`
	// Hook is true with a postStart hook.
	Hook bool `json:"hook,omitempty"`
	// ProbeAfter is the shortest run that a liveness or startup probe can end, or 0 without one.
	ProbeAfter time.Duration `json:"probeAfter,omitempty"`
	// Liveness and Startup are zero without that probe.
	Liveness Timing `json:"liveness,omitzero"`
	Startup  Timing `json:"startup,omitzero"`
}

// RoleOf returns the role of the container with a name.
func RoleOf(pod *corev1.Pod, name string) Role {
	if slices.ContainsFunc(pod.Spec.EphemeralContainers, func(c corev1.EphemeralContainer) bool { return c.Name == name }) {
		return Role{Helper: true, Ephemeral: true}
	}
	c, init := find(pod, name)
	policy := pod.Spec.RestartPolicy
	if c.RestartPolicy != nil {
		policy = corev1.RestartPolicy(*c.RestartPolicy)
	}
	sidecar := init && c.RestartPolicy != nil && policy == corev1.RestartPolicyAlways
	service := pod.Spec.RestartPolicy == corev1.RestartPolicyAlways
	owner := metav1.GetControllerOf(pod)
	r := Role{
		Init:        init && !sidecar,
		Helper:      sidecar,
		Always:      service && policy == corev1.RestartPolicyAlways,
		Job:         owner != nil && owner.Kind == "Job",
		Workflow:    owner != nil && owner.Kind == "Workflow" && strings.HasPrefix(owner.APIVersion, "argoproj.io/"),
		Interactive: c.Stdin || c.TTY,
		Limited:     limitsStorage(pod) || hasDeadline(pod),
		Hook:        c.Lifecycle != nil && c.Lifecycle.PostStart != nil,
		Liveness:    timingOf(c.LivenessProbe),
		Startup:     timingOf(c.StartupProbe),
	}
	retried := policy == corev1.RestartPolicyOnFailure || len(c.RestartPolicyRules) > 0
	r.MustSucceed = !sidecar && (r.Init || r.Job || retried)
	r.Task = !service && !r.Job && !r.Init
	for _, p := range []*corev1.Probe{c.LivenessProbe, c.StartupProbe} {
		if p != nil {
			r.ProbeAfter = min(cmp.Or(r.ProbeAfter, failsAfter(p)), failsAfter(p))
		}
	}
	return r
}

// Restarts reports whether the kubelet restarts the container after each end, while its pod runs.
func (r *Role) Restarts() bool {
	sidecar := r.Helper && !r.Ephemeral
	return r.Always || sidecar
}

// limitsStorage reports whether the kubelet can evict a pod for a limit in its spec.
func limitsStorage(pod *corev1.Pod) bool {
	volume := func(v corev1.Volume) bool { return v.EmptyDir != nil && v.EmptyDir.SizeLimit != nil }
	container := func(c corev1.Container) bool { return !c.Resources.Limits.StorageEphemeral().IsZero() }
	return slices.ContainsFunc(pod.Spec.Volumes, volume) ||
		slices.ContainsFunc(pod.Spec.Containers, container) || slices.ContainsFunc(pod.Spec.InitContainers, container)
}

// hasDeadline reports whether a pod fails at a deadline. For a service, a deadline is a planned
// stop.
func hasDeadline(pod *corev1.Pod) bool {
	return pod.Spec.ActiveDeadlineSeconds != nil && pod.Spec.RestartPolicy != corev1.RestartPolicyAlways
}

// failsAfter returns the time that a probe needs to fail, which is above 0. It allows two seconds,
// because the kubelet knows the start of a container only in whole seconds.
func failsAfter(p *corev1.Probe) time.Duration {
	seconds := int64(p.InitialDelaySeconds) + int64(p.FailureThreshold-1)*int64(p.PeriodSeconds) - 2
	return max(time.Duration(seconds)*time.Second, 1)
}

// find returns the container or init container with a name, or an empty one.
func find(pod *corev1.Pod, name string) (c *corev1.Container, init bool) {
	named := func(c corev1.Container) bool { return c.Name == name }
	if i := slices.IndexFunc(pod.Spec.InitContainers, named); i >= 0 {
		return &pod.Spec.InitContainers[i], true
	}
	if i := slices.IndexFunc(pod.Spec.Containers, named); i >= 0 {
		return &pod.Spec.Containers[i], false
	}
	return &corev1.Container{}, false
}
