// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/util/duration"
)

// SetPods finds Current.Started with the pods and the crashes of the current version. Without them,
// it can be later by the duration of the rollout if the version had one before.
func (w *Workload) SetPods(pods []corev1.Pod, crashes []v1alpha1.PodCrash) {
	v := w.Current
	if v == nil {
		return
	}
	newest := &w.Versions[len(w.Versions)-1] // an earlier rollout of v had ended at its creation
	var starts []time.Time
	for i := range pods {
		starts = append(starts, pods[i].CreationTimestamp.Time)
	}
	if v.Number == newest.First+1 && v != newest { // no other rollout since then, so deleted pods count too
		for i := range crashes {
			if t := crashes[i].Spec.PodStartTime; t != nil {
				starts = append(starts, t.Time)
			}
		}
	}
	began := w.firstSign(starts, newest.Created)
	renumbered := v.Renumbered() || newest.Created.After(v.Created)
	mayBeRetry := w.Argo && len(pods) > 0                    // "kubectl argo rollouts retry" keeps the number
	waited := began.Sub(newest.Created) > crashversion.Trial // as with OnDelete
	v.Started = newest.Created
	if renumbered || mayBeRetry || waited {
		v.Started = duration.Later(v.Started, began)
	}
}

// firstSign returns the earliest time that is known to be in the current rollout: its progress, or
// the start of a pod since a time. It returns the zero time if there is none.
func (w *Workload) firstSign(starts []time.Time, since time.Time) time.Time {
	first := w.progressed
	if w.RevisionLabel == appsv1.ControllerRevisionHashLabelKey && !first.IsZero() {
		return first // a ControllerRevision changes when its rollout begins
	}
	for _, t := range starts {
		if !t.Before(since) && (first.IsZero() || t.Before(first)) {
			first = t
		}
	}
	return first
}
