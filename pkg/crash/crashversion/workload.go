// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

import (
	"slices"
	"time"
)

// Workload is what the cluster knows about the versions of a controller of pods.
type Workload struct {
	// Created is the time at which the workload was created.
	Created time.Time
	// Versions are the versions that the cluster still knows, sorted by their creation.
	Versions []Version
	// Current is the element of Versions that is being rolled out. It is nil if the controller has
	// not created it yet, for example because the workload is paused.
	Current *Version
	// Pods is the number of pods of the current version.
	Pods int
	// Manual reports whether a version can wait for days with no pods or a few: with OnDelete, a
	// partition, or the steps of Argo. Otherwise, only pods that are not ready stop a rollout.
	Manual bool
	// Argo reports whether it is a Rollout of Argo. Stable is the revision that Argo has promoted
	// last, or the last one that a StatefulSet has completed.
	Argo   bool
	Stable string
}

// Version is the pod template of a ReplicaSet or a ControllerRevision.
type Version struct {
	// Revision is the label of the pods that identifies the version; see v1alpha1.CrashVersion.
	Revision string
	// Image is the image of the first container, and OtherImages are those of the others.
	Image       string
	OtherImages []string
	// Label is the label app.kubernetes.io/version of the pods.
	Label string
	// Created is the time of the first rollout of the version. A rollback does not change it.
	Created time.Time
	// Started is the beginning of its last rollout, or the zero time if that is unknown.
	Started time.Time
	// First and Number are the numbers of its first and its last rollout. 0 means unknown.
	First, Number int64
	// Earlier contains the numbers of its earlier rollouts. Only a ReplicaSet keeps them.
	Earlier []int64
	// Listed is the number in "kubectl rollout history". It differs from Number only with Flagger.
	Listed int64
	// Running reports whether pods of the version exist. If Uncertain is true, they may have
	// another version.
	Running, Uncertain bool
	// Available is true if some of its pods are known to be available.
	Available bool
	// Stopped is the time at which its ReplicaSet was scaled to zero, or the zero time.
	Stopped time.Time
	// Restarts is the revision of an older version from which it differs only by "kubectl rollout
	// restart", or "".
	Restarts string
	// Desired is the number of replicas of the workload when the controller last scaled the
	// version. It is nil if unknown.
	Desired *int
}

// Renumbered reports whether the version has been rolled out more than once.
func (v *Version) Renumbered() bool { return v.First != v.Number }

// serves reports whether the version certainly has pods.
func (v *Version) serves() bool { return v.Running && !v.Uncertain }

// Version returns the version with the revision, or nil if the cluster does not know it.
func (w *Workload) Version(revision string) *Version {
	i := slices.IndexFunc(w.Versions, func(v Version) bool { return v.Revision == revision })
	if i < 0 {
		return nil
	}
	return &w.Versions[i]
}
