// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"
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
	if renumbered && w.repairedByRollback(pods) {
		v.Started = duration.Later(v.Started, w.applied)
	}
}

// repairedByRollback reports whether w.applied is the time of a rollback, and all pods are ready
// and have not failed since. A pod can be older than the rollback, so its start proves nothing.
func (w *Workload) repairedByRollback(pods []corev1.Pod) bool {
	// A write after the end of the replaced version has changed something else.
	endedLater := func(v crashversion.Version) bool { return !v.Stopped.Before(w.applied) }
	fails := func(c corev1.ContainerStatus) bool {
		end := c.LastTerminationState.Terminated
		return !c.Ready || end != nil && !end.FinishedAt.Time.Before(w.applied)
	}
	unproven := func(p corev1.Pod) bool {
		all := slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
		return len(all) == 0 || slices.ContainsFunc(all, fails)
	}
	return len(pods) > 0 && slices.ContainsFunc(w.Versions, endedLater) && !slices.ContainsFunc(pods, unproven)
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
