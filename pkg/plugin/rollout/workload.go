// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package rollout reads the versions of a workload from the cluster: the ReplicaSets of a
// Deployment or of a Rollout of Argo, and the ControllerRevisions of a StatefulSet or DaemonSet.
package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash/crashgroup"
)

// Workload is a controller of pods and its versions.
type Workload struct {
	Namespace string
	// Name is the kind and the name, such as deployment/checkout. Crash groups use the same form.
	Name string
	// Created is the time at which the workload was created.
	Created time.Time
	// Versions are the versions that the cluster still knows, sorted by their creation.
	Versions []Version
	// Current is the version that is being rolled out. It is nil if the controller has not created
	// it yet, for example because the workload is paused.
	Current *Version
	// RevisionLabel is the label of the pods that contains their version.
	RevisionLabel string
	// Pods is the number of pods of the current version.
	Pods int
	// Paused reports whether the rollout is paused.
	Paused bool

	// progressed is a time during the current rollout, or the zero time if the cluster knows none.
	progressed time.Time
	// stable is the revision that Argo has promoted last.
	stable string
	// manual reports whether a version can wait for days with no pods or a few: with OnDelete, a
	// partition, or the steps of Argo. Otherwise, only pods that are not ready stop a rollout.
	manual bool
}

// Version is a template of the pods of a workload.
type Version struct {
	crashgroup.KnownVersion

	// first is the number of its first rollout, or 0 if that is unknown.
	first int64
	// serves reports whether it certainly has pods. Running can be a guess.
	serves bool
}

// Version returns the version with the revision, or nil if the cluster does not know it.
func (w *Workload) Version(revision string) *Version {
	i := slices.IndexFunc(w.Versions, func(v Version) bool { return v.Revision == revision })
	if i < 0 {
		return nil
	}
	return &w.Versions[i]
}

// newVersion returns a version with a pod template.
func newVersion(revision string, number int64, created time.Time, template *corev1.PodTemplateSpec) Version {
	v := Version{first: number}
	v.Number = number
	v.Revision = revision
	v.Label = template.Labels["app.kubernetes.io/version"]
	v.Created = created
	if len(template.Spec.Containers) > 0 {
		v.Image = template.Spec.Containers[0].Image
	}
	return v
}

// setVersions sets the versions. current is the revision of the version that is being rolled out.
func (w *Workload) setVersions(all []Version, current string) {
	slices.SortFunc(all, func(a, b Version) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Number, b.Number)) })
	for i := range all {
		if v := &all[i]; v.first == v.Number {
			v.Started = v.Created
		}
	}
	w.Versions = all
	if current != "" {
		w.Current = w.Version(current)
	}
	w.SetPods(nil, nil)
}

func (w *Workload) isArgo() bool { return w.RevisionLabel == argoLabel }

// progressed returns the time of the last progress of a rollout in the conditions of a Deployment.
func progressed(conditions []appsv1.DeploymentCondition) (t time.Time) {
	for _, c := range conditions {
		if c.Type == appsv1.DeploymentProgressing {
			t = c.LastUpdateTime.Time
		}
	}
	return t
}

// Kinds contains the kinds of the workloads that Read returns, as in Workload.Name.
var Kinds = []string{"deployment", "statefulset", "daemonset", "rollout"}

// Undo returns the version before the first one with one of the revisions, and the kubectl command
// that returns to it. It returns nil if the current version has none of them, or if kubectl cannot
// return to an older one.
func (w *Workload) Undo(revisions []string) (to *Version, command string) {
	has := func(v Version) bool { return slices.Contains(revisions, v.Revision) }
	first := slices.IndexFunc(w.Versions, has)
	if first < 1 || w.Current == nil || !has(*w.Current) || w.Paused || w.isArgo() {
		return nil, ""
	}
	to = &w.Versions[first-1]
	return to, fmt.Sprintf("kubectl rollout undo %s -n %s --to-revision=%d", w.Name, w.Namespace, to.Number)
}
