// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/podstate"
)

// Paused reports whether the workload is a paused Deployment, or one of its pods.
func (s *State) Paused() bool {
	d, ok := s.Whole().controller.(*appsv1.Deployment)
	return ok && d.Spec.Paused
}

// Outdated returns the sorted names of the failing pods of a StatefulSet that lack its applied
// revision. The stuck ones get it if, and only if, they are deleted. It returns none if a pod of
// that revision fails or starts, because that pod can be the cause.
func (s *State) Outdated() (stuck, others []string) {
	s = s.Whole()
	set, ok := s.controller.(*appsv1.StatefulSet)
	if !ok || set.Status.ObservedGeneration < set.Generation || set.Status.UpdateRevision == "" {
		return nil, nil
	}
	has := func(revision string) func(*corev1.Pod) bool {
		return func(p *corev1.Pod) bool { return podstate.Revision(p) == revision }
	}
	if slices.ContainsFunc(slices.Concat(s.failing, s.starting), has(set.Status.UpdateRevision)) {
		return nil, nil
	}
	// The controller creates the pods below the partition with status.currentRevision.
	strategy := set.Spec.UpdateStrategy
	partition := len(filter(s.ready, has(set.Status.CurrentRevision)))
	if strategy.RollingUpdate != nil {
		partition = int(*cmp.Or(strategy.RollingUpdate.Partition, new(int32)))
	}
	partition += int(cmp.Or(set.Spec.Ordinals, &appsv1.StatefulSetOrdinals{}).Start)
	waits := strategy.Type == appsv1.RollingUpdateStatefulSetStrategyType && set.Spec.PodManagementPolicy != appsv1.ParallelPodManagement
	for _, p := range s.failing {
		if ordinal, err := strconv.Atoi(strings.TrimPrefix(p.Name, set.Name+"-")); err == nil && waits && ordinal >= partition {
			stuck = append(stuck, p.Name)
		} else {
			others = append(others, p.Name)
		}
	}
	slices.Sort(stuck)
	slices.Sort(others)
	return stuck, others
}

// Stuck returns the first result of State.Outdated without a request. It ignores the pods of other
// controllers.
func Stuck(set *appsv1.StatefulSet, pods []corev1.Pod, now time.Time) []string {
	w := ofController(set)
	for i := range pods {
		if metav1.IsControlledBy(&pods[i], set) {
			w.pods = append(w.pods, &pods[i])
		}
	}
	w.assess(now)
	stuck, _ := w.Outdated()
	return stuck
}

// DescribeStuck returns the advice for stuck pods. scope contains the flags that select the
// namespace and the cluster.
func DescribeStuck(pods []string, scope string) string {
	return "A StatefulSet does not replace a pod that fails. To give it the applied version, run " +
		"kubectl delete pod " + strings.Join(pods, " ") + " " + scope
}
