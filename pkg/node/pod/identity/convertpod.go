// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/podexit"
)

// annotationMirror is set on mirror pods, see k8s.io/kubelet/pkg/types.ConfigMirrorAnnotationKey.
// Any user who can create pods can set it.
const annotationMirror = "kubernetes.io/config.mirror"

// maxGrace limits the grace period of a pod, for which the record of an exit can wait.
const maxGrace = time.Hour

// Containers returns the containers of all types. Their names are unique.
func Containers(s *corev1.PodSpec) (list []*corev1.Container) {
	for i := range s.InitContainers {
		list = append(list, &s.InitContainers[i])
	}
	for i := range s.Containers {
		list = append(list, &s.Containers[i])
	}
	for i := range s.EphemeralContainers {
		list = append(list, (*corev1.Container)(&s.EphemeralContainers[i].EphemeralContainerCommon))
	}
	return list
}

func convertPod(p *corev1.Pod) *pod {
	converted := &pod{
		Namespace:   p.Namespace,
		Name:        p.Name,
		UID:         string(p.UID),
		Created:     p.CreationTimestamp.Time,
		Terminating: p.DeletionTimestamp != nil,
		StaticUID:   p.Annotations[annotationMirror],
		Labels:      limitEntries(p.Labels, false),
		Annotations: limitEntries(p.Annotations, true),
	}
	if p.Status.StartTime != nil {
		converted.Started = p.Status.StartTime.Time
		if seconds := p.Spec.ActiveDeadlineSeconds; seconds != nil {
			converted.Deadline = converted.Started.Add(time.Duration(*seconds) * time.Second)
		}
	}
	if seconds := p.Spec.TerminationGracePeriodSeconds; seconds != nil {
		converted.Grace = time.Duration(min(*seconds, int64(maxGrace/time.Second))) * time.Second
	}
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.ContainersReady && c.Status == corev1.ConditionFalse {
			converted.Unready = c.LastTransitionTime.Time
		}
	}
	if o := metav1.GetControllerOf(p); o != nil {
		converted.Owner = &v1alpha1.OwnerReference{APIVersion: o.APIVersion, Kind: o.Kind, Name: o.Name, UID: string(o.UID)}
	} else {
		converted.WorkloadName = podWorkloadName(&p.ObjectMeta)
	}
	if end, grace := p.DeletionTimestamp, p.DeletionGracePeriodSeconds; end != nil && grace != nil {
		converted.TerminatingSince = end.Add(-time.Duration(*grace) * time.Second)
	}
	for i, c := range Containers(&p.Spec) {
		converted.Containers = append(converted.Containers, convertContainer(p, i, c))
	}
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses, p.Status.EphemeralContainerStatuses) {
		if c := converted.container(s.Name); c != nil {
			c.ImageID = s.ImageID
			c.Running = s.State.Running != nil
			c.Ready = s.Ready
			c.Instances = append(instancesOf(s.State, s.ContainerID), instancesOf(s.LastTerminationState, "")...)
			if end := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated); end != nil && !isDisturbed(p) {
				c.Undisturbed = withoutScheme(end.ContainerID)
			}
		}
	}
	return converted
}

// isDisturbed reports whether a pod is deleted, evicted, preempted or past its deadline, or whether
// its node shuts down. The status of a pod whose containers have ended by themselves has no reason.
func isDisturbed(p *corev1.Pod) bool {
	disrupted := slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue
	})
	return disrupted || p.DeletionTimestamp != nil || p.Status.Reason != ""
}

// convertContainer converts the spec of the container with the index i in the result of Containers.
func convertContainer(p *corev1.Pod, i int, c *corev1.Container) container {
	converted := container{Name: c.Name, Image: c.Image, Unprobed: c.ReadinessProbe == nil, RestartAll: restartAllCodes(c.RestartPolicyRules)}
	converted.Role = podexit.RoleOf(p, c.Name)
	if i >= len(p.Spec.InitContainers)+len(p.Spec.Containers) {
		return converted // ephemeral containers never restart
	}
	always := c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
	if p.Spec.RestartPolicy == corev1.RestartPolicyAlways { // Jobs cannot have this policy
		converted.Restarts = always || c.RestartPolicy == nil
	}
	if always || i >= len(p.Spec.InitContainers) { // other init containers run to their end
		converted.Wanted = definitionOf(p, c)
		converted.Applied = converted.Wanted
	}
	return converted
}

// instancesOf returns the instance that a container state describes, if any.
func instancesOf(s corev1.ContainerState, id string) []instance {
	switch {
	case s.Running != nil:
		return []instance{{id, s.Running.StartedAt.Time}}
	case s.Terminated != nil && s.Terminated.ContainerID != "":
		return []instance{{s.Terminated.ContainerID, s.Terminated.StartedAt.Time}}
	}
	return nil
}
