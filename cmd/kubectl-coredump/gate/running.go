// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/duration"
)

// runningSince returns the times since which the first pod and all pods of the version run, or zero
// times if one does not. All crashes in r must be known. These do not restart the time, which could
// otherwise never end.
func (c *check) runningSince(r *Result) (first, all time.Time) {
	if r.NotStarted { // also with a known loop of an init container
		return first, all
	}
	for i := range c.pods {
		p := &c.pods[i]
		if isOver(p) {
			continue
		}
		start := readySince(p)
		if start.IsZero() && !onlyLoops(p) {
			return start, start
		}
		for j := range c.crashes {
			pc := &c.crashes[j]
			known := func(found Crash) bool { return found.Group == crashgroup.Name(pc) }
			if at := pc.Spec.Process.Time.Time; pc.Spec.PodUID == string(p.UID) && slices.ContainsFunc(r.Crashes, known) {
				start = duration.Earlier(cmp.Or(start, at), at)
			}
		}
		if start.IsZero() {
			return start, start
		}
		start = duration.Later(start, p.CreationTimestamp.Time) // a node's clock can be slow
		first = duration.Earlier(cmp.Or(first, start), start)
		all = duration.Later(all, start)
	}
	return first, all
}

// onlyLoops reports whether crash loops explain why a pod is not ready. That of an init container
// keeps all other containers from starting.
func onlyLoops(p *corev1.Pod) bool {
	loops := func(s corev1.ContainerStatus) bool { return loopFailures(p, &s) > 0 }
	stuck := func(s corev1.ContainerStatus) bool { return !s.Ready && !loops(s) }
	if slices.ContainsFunc(p.Status.InitContainerStatuses, loops) {
		return true
	}
	all := p.Status.ContainerStatuses
	return slices.ContainsFunc(all, loops) && !slices.ContainsFunc(all, stuck)
}

// readySince returns the time since which all containers of a pod are ready, or the zero time.
func readySince(p *corev1.Pod) (since time.Time) {
	for _, s := range p.Status.ContainerStatuses {
		if !s.Ready || s.State.Running == nil {
			return time.Time{}
		}
		since = duration.Later(since, s.State.Running.StartedAt.Time)
	}
	for _, condition := range p.Status.Conditions {
		switch {
		case condition.Type != corev1.ContainersReady: // it includes sidecars
		case condition.Status != corev1.ConditionTrue:
			return time.Time{}
		default:
			since = duration.Later(since, condition.LastTransitionTime.Time)
		}
	}
	return since
}
