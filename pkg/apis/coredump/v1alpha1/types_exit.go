// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ContainerExit describes a container that ended without a core dump.
type ContainerExit struct {
	// code is the exit code of the container.
	Code int32 `json:"code"`
	// reason is the reason that the container runtime reports, such as Error or OOMKilled. It is
	// also OOMKilled if the container has survived the kill of one of its processes.
	// +optional
	Reason string `json:"reason,omitempty"`
	// ending says how the run ended if the program did not end itself: LivenessProbe, StartupProbe,
	// Kubelet, PostStartHook, Evicted, Deadline, StartFailed or WorkerKilled. More can be added.
	// Kubelet means that the exit looks like a kill after a failed probe, but no Event names the
	// probe. With WorkerKilled, the container has continued, and code is the killed process's exit
	// code.
	// +optional
	Ending Ending `json:"ending,omitempty"`
	// neverReady is true if a probe has ended a run that is known never to have been ready.
	// +optional
	NeverReady bool `json:"neverReady,omitempty"`
	// init is true for an init container that must succeed before the other containers start.
	// +optional
	Init bool `json:"init,omitempty"`
	// duringStop is true for an uncaught error after the deletion of the pod had begun, without a
	// fatal signal or an OOM kill. Such exits have their own crash groups.
	// +optional
	DuringStop bool `json:"duringStop,omitempty"`
	// errorClass is the class of the error in the log, for example ConnectionRefused. It comes from
	// a fixed list, to which more can be added, and never contains text from the log.
	// +optional
	ErrorClass string `json:"errorClass,omitempty"`
	// startTime is the time at which this run of the container began.
	// +optional
	StartTime *metav1.Time `json:"startTime,omitempty"`
	// runMilliseconds is the duration of this run, or 0 if it is unknown. Older records lack it.
	// +optional
	RunMilliseconds int64 `json:"runMilliseconds,omitempty"`
	// memoryLimit is the memory limit of the container in bytes, or 0 if it has none.
	// +optional
	MemoryLimit int64 `json:"memoryLimit,omitempty"`
	// memory describes the memory of the container before its exit. It is absent without samples.
	// +optional
	Memory *MemoryUsage `json:"memory,omitempty"`
	// leftoverBytes is the part of memoryLimit that files in tmpfs or shared memory take through
	// the limit of the pod, besides those in the last sample. Earlier runs have written them, or
	// this one just before its exit.
	// +optional
	LeftoverBytes int64 `json:"leftoverBytes,omitempty"`
	// recordedSince is the time since which the node has recorded such exits without interruption.
	// +optional
	RecordedSince *metav1.Time `json:"recordedSince,omitempty"`
	// probe is set if the kubelet has stopped this run after a failed liveness or startup probe. If
	// the program had an uncaught error in that run, ending is empty. Older records lack it.
	// +optional
	Probe *FailedProbe `json:"probe,omitempty"`
	// traceSeconds is the time from the stack trace in the log to the end of this run. It is absent
	// if it is unknown, or if the trace does not explain the end.
	// +optional
	TraceSeconds *int64 `json:"traceSeconds,omitempty"`
	// podMemory is set after an OOM kill if the pod's memory limit, minus the memory of the other
	// containers, was below memoryLimit. Older records lack it.
	// +optional
	PodMemory *PodMemory `json:"podMemory,omitempty"`
}

// PodMemory describes the other containers that shared the memory limit of a pod at an OOM kill.
// Sizes are in bytes, and count the same memory as a MemorySample.
type PodMemory struct {
	// limit is the memory limit of the pod.
	Limit int64 `json:"limit"`
	// otherBytes is the memory of all other containers.
	OtherBytes int64 `json:"otherBytes"`
	// container is the name of the other container that has grown most, if that is over 5% of
	// limit. Otherwise it is the name of the largest other one.
	Container string `json:"container"`
	// containerBytes is the memory of that container.
	ContainerBytes int64 `json:"containerBytes"`
	// growthBytes is by how much that container has grown in growthSeconds, or 0.
	// +optional
	GrowthBytes int64 `json:"growthBytes,omitempty"`
	// growthSeconds is the length of a period that ends at the kill. It excludes the startup of
	// that container.
	// +optional
	GrowthSeconds int64 `json:"growthSeconds,omitempty"`
}

// FailedProbe describes the probe after which the kubelet has killed a run. The kill is the time
// of the Event Killing. With repeats, all fields describe the first run.
type FailedProbe struct {
	// type is LivenessProbe or StartupProbe.
	Type Ending `json:"type"`
	// failureThreshold is that of the probe, or 0 if it is unknown.
	// +optional
	FailureThreshold int32 `json:"failureThreshold,omitempty"`
	// stopSeconds is the time from the kill to the end of the run. It is absent if it is unknown.
	// Late in a crash loop, it comes from an earlier run that has ended in the same way.
	// +optional
	StopSeconds *int64 `json:"stopSeconds,omitempty"`
	// failingSeconds is the longest possible time from the start of the first failed attempt to
	// the kill.
	// +optional
	FailingSeconds int64 `json:"failingSeconds,omitempty"`
	// windowSeconds is the time before the kill in which the last successful attempt began. It is 0
	// if the times do not prove that the run had such an attempt.
	// +optional
	WindowSeconds int64 `json:"windowSeconds,omitempty"`
}

// Ending says how a run of a container ended if the program did not end itself.
type Ending string

const (
	// EndingLivenessProbe means that the kubelet has reported a kill after a failed liveness probe,
	// for this run or for an earlier one that has ended in the same way.
	EndingLivenessProbe Ending = "LivenessProbe"
	// EndingStartupProbe is like EndingLivenessProbe, for a startup probe.
	EndingStartupProbe Ending = "StartupProbe"
	// EndingKubelet means that the end looks like one of those, but no Event names the probe.
	EndingKubelet Ending = "Kubelet"
	// EndingPostStartHook means that the kubelet has killed the container after its postStart hook
	// had failed.
	EndingPostStartHook Ending = "PostStartHook"
	// EndingEvicted means that the kubelet has evicted the pod for one of its own storage limits.
	EndingEvicted Ending = "Evicted"
	// EndingDeadline means that the Job or the pod has exceeded its activeDeadlineSeconds.
	EndingDeadline Ending = "Deadline"
	// EndingStartFailed means that the container runtime could not start the program.
	EndingStartFailed Ending = "StartFailed"
	// EndingWorkerKilled means that the container has survived the OOM kill of one of its
	// processes.
	EndingWorkerKilled Ending = "WorkerKilled"
)

// ByKubelet reports whether the kubelet has stopped the container because it has failed: a
// probe, a hook or a limit.
func (e Ending) ByKubelet() bool {
	return e.ByProbe() || e == EndingPostStartHook || e == EndingEvicted || e == EndingDeadline
}

// ByProbe reports whether a failed probe has ended the container, or probably has.
func (e Ending) ByProbe() bool {
	return e == EndingLivenessProbe || e == EndingStartupProbe || e == EndingKubelet
}
