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
	// startTime is the time at which this run of the container began.
	// +optional
	StartTime *metav1.Time `json:"startTime,omitempty"`
	// runMilliseconds is the duration of this run, or 0 if it is unknown. Older records lack it.
	// +optional
	RunMilliseconds int64 `json:"runMilliseconds,omitempty"`
	// memoryLimit is the memory limit of the container in bytes, or 0 if it has none.
	// +optional
	MemoryLimit int64 `json:"memoryLimit,omitempty"`
	// memory describes the memory of the container before its end. It is absent without samples.
	// +optional
	Memory *MemoryUsage `json:"memory,omitempty"`
	// recordedSince is the time since which the node has recorded such exits without interruption.
	// +optional
	RecordedSince *metav1.Time `json:"recordedSince,omitempty"`
}
