// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Status is what the Kubernetes API shows about the pod of a run.
type Status struct {
	// Unknown is true if the API does not know the pod. The other fields are then zero.
	Unknown bool `json:"unknown,omitempty"`
	Role    Role `json:"role,omitzero"`
	// Grace is the termination grace period of the pod.
	Grace time.Duration `json:"grace,omitempty"`
	// Requested is true if the kubelet had to stop the container at the time of the end: its pod
	// was being deleted or past its deadline, or a new image or size needed a restart.
	Requested bool `json:"requested,omitempty"`
	// Deleting is true if the deletion of the pod has begun, perhaps after the end.
	Deleting bool `json:"deleting,omitempty"`
	// DeletedBefore is true if the times show that it had begun by the end.
	DeletedBefore bool `json:"deletedBefore,omitempty"`
	// Halted is true if the kubelet reports that it has stopped the whole pod, as for an eviction.
	Halted bool `json:"halted,omitempty"`
	// Succeeded is true if the pod has that phase. The kubelet then reports no reason for a stop.
	Succeeded bool `json:"succeeded,omitempty"`
	// Reported is true if the status of the pod shows that the run has ended.
	Reported bool `json:"reported,omitempty"`
	// Undisturbed is true if it has shown that while nothing stopped the pod. A later deletion does
	// not change it.
	Undisturbed bool `json:"undisturbed,omitempty"`
	// Principal is true for the one container that gets the record if the whole pod fails.
	Principal bool `json:"principal,omitempty"`
	// Ending is Evicted or Deadline if the status shows that for a Principal, or PostStartHook.
	// Message is what the kubelet says about it.
	Ending  v1alpha1.Ending `json:"ending,omitempty"`
	Message string          `json:"message,omitempty"`
	// Termination is the termination message of the container.
	Termination string `json:"termination,omitempty"`
	// Ran is true if the status has shown the container as running. Unready is true if it was not
	// ready in the last such status, and NeverReady if it was ready in none.
	Ran        bool `json:"ran,omitempty"`
	Unready    bool `json:"unready,omitempty"`
	NeverReady bool `json:"neverReady,omitempty"`
}

// keep adds the facts about the run from an earlier status.
func (s *Status) keep(before *Status) {
	s.Reported = s.Reported || before.Reported
	s.Undisturbed = s.Undisturbed || before.Undisturbed
	s.Ending = cmp.Or(s.Ending, before.Ending)
	s.Message = cmp.Or(s.Message, before.Message)
	s.Termination = cmp.Or(s.Termination, before.Termination)
	if !s.Ran {
		s.Ran = before.Ran
		s.NeverReady = before.NeverReady
		s.Unready = before.Unready
	}
}

// HookError is the reason of a container that waits because its postStart hook has failed.
const HookError = "PostStartHookError"

// ownLimits are parts of the messages of evictions for a limit of the pod, and not for pressure on
// the node; see helpers.go in k8s.io/kubernetes/pkg/kubelet/eviction.
var ownLimits = []string{"exceeds the limit", "exceeds the total limit", "exceeded its local ephemeral storage limit"}

// Failure returns Evicted or Deadline if the kubelet has stopped a pod for a limit in its spec, and
// otherwise "".
func Failure(pod *corev1.Pod) v1alpha1.Ending {
	ending := failureOf(pod.Status.Reason, pod.Status.Message)
	if ending == v1alpha1.EndingDeadline && !hasDeadline(pod) {
		return ""
	}
	return ending
}

// failureOf is like Failure, for the reason and the message of a status or an Event.
func failureOf(reason, message string) v1alpha1.Ending {
	says := func(part string) bool { return strings.Contains(message, part) }
	switch {
	case reason == "Evicted" && slices.ContainsFunc(ownLimits, says):
		return v1alpha1.EndingEvicted
	case reason == "DeadlineExceeded":
		return v1alpha1.EndingDeadline
	}
	return ""
}

// Disturbs reports whether the state of a pod can have ended a container with a role: the pod is
// deleted, evicted, preempted or past its deadline, or its node shuts down. A container that
// restarts is also stopped when the other containers have finished, or a static pod is removed.
func Disturbs(pod *corev1.Pod, r *Role) bool {
	disrupted := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue
	})
	stopping := disrupted || pod.DeletionTimestamp != nil || pod.Status.Reason != ""
	return stopping || r.Restarts() && isOver(pod)
}

// isOver reports whether a pod has ended, or all its regular containers have and can stay so.
func isOver(pod *corev1.Pod) bool {
	if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		return true
	}
	active := func(s corev1.ContainerStatus) bool { return s.State.Terminated == nil }
	all := pod.Status.ContainerStatuses
	return pod.Spec.RestartPolicy != corev1.RestartPolicyAlways && len(all) > 0 && !slices.ContainsFunc(all, active)
}

// FromPod returns the evidence that a pod contains about an end in its status. previous is true for
// the last state of the container. The log and the Events are empty.
func FromPod(pod *corev1.Pod, container string, end *corev1.ContainerStateTerminated, previous bool) *Evidence {
	e := &Evidence{Run: NewRun(end.ExitCode, end.Reason, end.Message, end.StartedAt.Time, end.FinishedAt.Time)}
	s := &Status{Role: RoleOf(pod, container), Reported: true, Principal: true}
	e.Status = s
	e.JobExpired = new(false)
	e.Log = &Log{}
	spec, _ := find(pod, container)
	if !LimitMayHaveChanged(pod, container) {
		e.MemoryLimit = MemoryLimit(pod, spec)
	}
	if e.Ending == "" {
		s.Termination = end.Message
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if c.Name == container && !Disturbs(pod, &s.Role) {
			e.Others.SandboxLost = sandboxChangedAfter(pod, &e.Run, c.RestartCount)
		}
		last := c.LastTerminationState.Terminated
		if c.Name != container || last == nil {
			continue
		}
		if !previous || c.RestartCount > 1 { // the last state then stands for the run before it, too
			length := last.FinishedAt.Sub(last.StartedAt.Time)
			e.Others.Previous = Past{Time: last.StartedAt.Time, Length: length, Code: last.ExitCode, Pending: true}
			s.Unready = !c.Ready && cmp.Or(spec.ReadinessProbe, spec.StartupProbe) != nil
		}
		if w := c.State.Waiting; w != nil && w.Reason == HookError {
			s.Ending = v1alpha1.EndingPostStartHook
			s.Message = w.Message
		}
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.ContainersReady && c.Status == corev1.ConditionFalse {
			s.NeverReady = !c.LastTransitionTime.After(e.Started)
		}
	}
	s.Unready = s.Unready && s.NeverReady // the status does not show when a ready run became unready
	s.Halted = pod.Status.Reason != ""
	s.Succeeded = pod.Status.Phase == corev1.PodSucceeded && !previous
	if deleted := pod.DeletionTimestamp; deleted != nil {
		grace := time.Duration(*cmp.Or(pod.DeletionGracePeriodSeconds, new(int64))) * time.Second
		s.Requested = !e.Finished.Before(deleted.Add(-grace))
		s.DeletedBefore = s.Requested
	}
	if failure := Failure(pod); failure != "" {
		s.Ending = failure
		s.Message = pod.Status.Message
	}
	e.Others.SandboxStopped = s.Role.Restarts() && isOver(pod)
	s.Undisturbed = previous && !s.Halted
	return e
}

// sandboxChangedAfter reports whether the status of a pod shows that it has lost its sandbox after
// a run. It does since Kubernetes 1.29. The kubelet can report the first sandbox of a pod after the
// end of a short first run.
func sandboxChangedAfter(pod *corev1.Pod, r *Run, restarts int32) bool {
	changed := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReadyToStartContainers && c.LastTransitionTime.After(r.Finished)
	})
	canBeFirst := restarts <= 1 && r.Length() < ShortRun
	return changed && !canBeFirst
}
