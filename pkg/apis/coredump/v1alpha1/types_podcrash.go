// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// +genclient
// +genclient:onlyVerbs=get,list,watch
// +genclient:method=GetLog,verb=get,subresource=log,result=PodCrashLog
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// PodCrash describes a crash of a process in a pod, or a container that has failed without one. It
// exists seconds later, with or without a core dump. If the core has been stored, the CoreDump has
// the same name. Repeated crashes of a pod can share an object.
type PodCrash struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes the crashed process and its pod.
	Spec CoreDumpSpec `json:"spec"`
	// status describes the cause of the crash, and the state of the core.
	// +optional
	Status PodCrashStatus `json:"status,omitempty"`
}

// PodCrashStatus describes the cause of a crash, and the state of the core.
type PodCrashStatus struct {
	// core describes the state of the core.
	Core CoreStatus `json:"core"`
	// log is Stored if the node has stored the end of the log, which the subresource log returns
	// until it expires. Other values say why there is none. It is absent for crashes with a signal,
	// and without the setting capture.exitLogs.
	// +optional
	Log LogState `json:"log,omitempty"`
	// newError is true if the log reports an error that differs from the last ten errors of the
	// container in its group, apart from numbers and IDs. It is also true for its first log, and
	// after a restart of the node handler. gc prefers these records when it thins out a group.
	// +optional
	NewError bool `json:"newError,omitempty"`
	// summary is a summary of the crash with the stack traces.
	// +optional
	Summary *CrashSummary `json:"summary,omitempty"`
	// repeats describes further crashes of the container with the same stack trace, whose cores
	// were not kept.
	// +optional
	Repeats *CrashRepeats `json:"repeats,omitempty"`
	// repeatDelaySeconds is the maximum time until a repeat of a crash without a core is counted,
	// while the store is available. Nodes of earlier versions omit it, and need up to 620 seconds.
	// +optional
	RepeatDelaySeconds int32 `json:"repeatDelaySeconds,omitempty"`
	// repeatsDueTime is the time until which further repeats can wait on the node, while the store
	// is available. Only records of a crash loop that is older than an hour have it.
	// +optional
	RepeatsDueTime *metav1.Time `json:"repeatsDueTime,omitempty"`

	// workload is the controller of the pod, as in spec.workload of a CrashGroup, for example
	// deployment/checkout. The API server computes it; it is not stored.
	// +optional
	Workload string `json:"workload,omitempty"`
	// group is the name of the CrashGroup of the crash. It is empty for snapshots, echoes and
	// stops. The group does not exist if the namespace has too many. The API server computes it; it
	// is not stored.
	// +optional
	Group string `json:"group,omitempty"`
}

// CoreState is the state of a core.
// +enum
type CoreState string

const (
	// CorePending means that the node has not yet reported the state of the core. It is being
	// captured, or waits for its upload. If the node was removed before, the state remains.
	CorePending CoreState = "Pending"
	// CoreStored means that the core can be downloaded.
	CoreStored CoreState = "Stored"
	// CoreMissing means that there is no core, or that its dump has been deleted.
	CoreMissing CoreState = "Missing"
)

// CoreStatus describes the state of a core.
type CoreStatus struct {
	// state is Pending (the core is being captured, or waits for its upload), Stored, or Missing
	// (there is no core).
	State CoreState `json:"state"`
	// reason identifies the reason why there is no core, for example rate-limit, or deleted if the
	// dump has been deleted.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message explains the reason. For a stored core, it is the reason why a part of it is missing.
	// +optional
	Message string `json:"message,omitempty"`
	// size is the size of the complete core in bytes, or 0 if it is unknown.
	// +optional
	Size int64 `json:"size,omitempty"`
	// snapshot describes the core of a snapshot, at the latest when it is stored. Snapshots of
	// earlier versions lack it: their cores are exact, and from the same moment as their stack
	// traces.
	// +optional
	Snapshot *SnapshotStatus `json:"snapshot,omitempty"`
}

// MaxRepeatTimes is the maximum length of CrashRepeats.Times.
const MaxRepeatTimes = 100

// CrashRepeats describes the repeats of a crash.
type CrashRepeats struct {
	// count is the number of further crashes.
	Count int64 `json:"count"`
	// lastTime is the time of the last one.
	LastTime metav1.Time `json:"lastTime"`
	// times contains the times of the first 100 of them.
	// +optional
	// +listType=atomic
	Times []metav1.Time `json:"times,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// PodCrashList is a list of crashes.
type PodCrashList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items contains the crashes, the newest first.
	Items []PodCrash `json:"items"`
}
