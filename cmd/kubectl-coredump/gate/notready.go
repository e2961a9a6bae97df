// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/now"
)

// hasStarted reports whether each container of a pod runs, or has run.
func hasStarted(p corev1.Pod) bool {
	ran := func(t *corev1.ContainerStateTerminated) bool {
		return t != nil && podexit.NewRun(t.ExitCode, t.Reason, "", t.StartedAt.Time, t.FinishedAt.Time).Ending != v1alpha1.EndingStartFailed
	}
	never := func(s corev1.ContainerStatus) bool {
		// The kubelet also reports an end for the waiting containers of a pod that it stops.
		unseen := s.ContainerID == "" && s.RestartCount == 0 && isOver(&p)
		ended := ran(s.State.Terminated) || ran(s.LastTerminationState.Terminated)
		return s.State.Running == nil && (unseen || !ended)
	}
	all := p.Status.ContainerStatuses // they start after the init containers
	return len(all) > 0 && !slices.ContainsFunc(all, never)
}

// unreadyPod returns pod/NAME for the new pod that explains best why the version does not run, or
// "". That is the oldest one that is not ready, or else one that has ended.
func (c *check) unreadyPod() string {
	pods := slices.DeleteFunc(slices.Clone(c.pods), func(p corev1.Pod) bool { return !readySince(&p).IsZero() })
	slices.SortStableFunc(pods, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	if len(pods) == 0 {
		return ""
	}
	active := slices.IndexFunc(pods, func(p corev1.Pod) bool { return !isOver(&p) })
	return "pod/" + pods[max(active, 0)].Name
}

// whyNotReady returns one or two lines about the state of a pod or a workload, or "". Pipelines
// keep them, so they contain no private quote.
func whyNotReady(ctx context.Context, s *cluster.Session, name string) string {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	state := now.Workload(ctx, s, name, "")
	if state == nil || state.Reason == "" {
		return ""
	}
	return cli.Line(name) + ": " + state.Reason + cli.Enclose("\n  ", state.PublicQuote(), "")
}

// withHint returns the result of whyNotReady after a line break, and the command that shows more.
func withHint(why, name, scope string) string {
	return cli.Enclose("\n", why, "\nFor details, run kubectl coredump info "+cli.Line(name)+" "+scope)
}
