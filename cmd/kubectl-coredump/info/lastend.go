// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/cmd/kubectl-coredump/cluster"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// end is the last end of a container, according to the status of its pod.
type end struct {
	pod       *corev1.Pod
	container string
	*corev1.ContainerStateTerminated
}

// lastEnd returns the last end of a container of a target, or nil if it is unknown. Init containers
// that have succeeded do not count.
func lastEnd(ctx context.Context, s *cluster.Session, t cluster.Target) (last *end) {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	var pods []corev1.Pod // empty after an error: the answer is useful without them
	if t.Pod == "" {
		all := t
		all.Filter = cluster.Filter{Labels: t.Labels}
		pods, _ = s.Pods(ctx, all)
	} else if pod, err := s.Core.CoreV1().Pods(s.Namespace).Get(ctx, t.Pod, metav1.GetOptions{}); err == nil {
		pods = append(pods, *pod)
	}
	for i := range pods {
		p := &pods[i]
		if len(p.Status.ContainerStatuses) == 0 { // a node under pressure evicts a new pod before its start
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: t.Container}}
		}
		for j, c := range slices.Concat(p.Status.ContainerStatuses, p.Status.InitContainerStatuses) {
			e := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
			if e == nil && stops[p.Status.Reason] != "" {
				e = &corev1.ContainerStateTerminated{}
			}
			found := &end{p, c.Name, e}
			switch {
			case e == nil || e.ExitCode == 0 && j >= len(p.Status.ContainerStatuses):
			case cmp.Or(t.Container, c.Name) != c.Name || cmp.Or(t.UID, string(p.UID)) != string(p.UID):
			case last == nil || found.time().After(last.time()):
				last = found
			}
		}
	}
	return last
}

// isKnownBy reports whether a record can describe the end, or is newer. A core is older than the
// end of its container by the time of the dump.
func (e *end) isKnownBy(c *v1alpha1.PodCrash) bool {
	since := e.time()
	switch {
	case c.Spec.Process.Snapshot:
	case e.dumpsCore():
		since = e.StartedAt.Time
	default:
		since = since.Add(-time.Minute)
	}
	return !c.LastTime().Before(since)
}
