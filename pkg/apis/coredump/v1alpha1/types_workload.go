// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// WorkloadStatus describes the workload of a crash group as it is now.
type WorkloadStatus struct {
	// deleted is true if the workload and its pods no longer exist.
	// +optional
	Deleted bool `json:"deleted,omitempty"`
	// introduced is true if the current version crashes in the group, and "kubectl coredump gate"
	// finds that crash new. It is false a week after the rollout.
	// +optional
	Introduced bool `json:"introduced,omitempty"`
	// rolledBack is true if a version that is older than all those that crashed has replaced them,
	// or has kept its pods.
	// +optional
	RolledBack bool `json:"rolledBack,omitempty"`
	// change describes the rollout with which the crashes began: the present ones, or else the
	// first ones. It is missing if they began long after a rollout, or if the cluster has deleted
	// that version. It does not prove that the rollout has caused them.
	// +optional
	Change *VersionChange `json:"change,omitempty"`
	// advice has one or two sentences about the crashes of the last three hours, if change has no
	// undoRevision. It says how long their version had run before them, how else to return from it,
	// or why a rollback may not help. If change is not set, it can also say what a rollout of the
	// last day has changed, which need not be the cause.
	// +optional
	Advice string `json:"advice,omitempty"`
	// versions contains the versions that the cluster knows, sorted by their first rollout.
	// +optional
	// +listType=atomic
	Versions []WorkloadVersion `json:"versions,omitempty"`
}

// WorkloadVersion is a version of a workload, with or without crashes.
type WorkloadVersion struct {
	// name is the name of the version, as in newIn.
	Name string `json:"name"`
	// displayName is the name that tables, pages and messages show, as in status.versions.
	// +optional
	DisplayName string `json:"displayName,omitempty"`
	// revision is the label of the pods that identifies their template.
	Revision string `json:"revision"`
	// startTime is the time of the first rollout.
	StartTime metav1.Time `json:"startTime"`
	// rollbackTime is the time at which the workload returned from a newer version to this one.
	// +optional
	RollbackTime *metav1.Time `json:"rollbackTime,omitempty"`
	// rollbackEstimated is true if the cluster no longer knows that time. rollbackTime is then the
	// last time at which the newer version is known to have run.
	// +optional
	RollbackEstimated bool `json:"rollbackEstimated,omitempty"`
	// running is true if pods of the version exist.
	// +optional
	Running bool `json:"running,omitempty"`
}

// VersionChange compares the first version that has the crashes of a group with the last version
// without them.
type VersionChange struct {
	// version is the displayName of the first version with the crashes.
	Version string `json:"version"`
	// revision is the label of its pods that identifies their template.
	Revision string `json:"revision"`
	// time is the beginning of its first rollout.
	Time metav1.Time `json:"time"`
	// pods is the number of its pods now. It is 0 if that is unknown.
	// +optional
	Pods int32 `json:"pods,omitempty"`
	// previousVersion is the displayName of the last version without the crashes. It is empty if
	// the cluster knows none.
	// +optional
	PreviousVersion string `json:"previousVersion,omitempty"`
	// summary says how the two pod templates differ, for example "env MODE changed".
	// It contains no values of variables, arguments, labels or annotations.
	// +optional
	Summary string `json:"summary,omitempty"`
	// commitURL is the https address of the commit that the pod annotations
	// org.opencontainers.image.source and org.opencontainers.image.revision name.
	// +optional
	CommitURL string `json:"commitURL,omitempty"`
	// undoRevision is the number with which "kubectl rollout undo --to-revision" returns to
	// previousVersion. It is 0 unless the present crashes began with the new pods, the current
	// version still has them, and that command can end them.
	// +optional
	UndoRevision int64 `json:"undoRevision,omitempty"`
	// undoPods contains the failing pods of a StatefulSet, which must be deleted after that
	// command. The controller does not replace a pod that is not ready.
	// +optional
	// +listType=atomic
	UndoPods []string `json:"undoPods,omitempty"`
}
