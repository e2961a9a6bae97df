// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/cmd/kubectl-coredump/cli"
	"example.io/coredump/cmd/kubectl-coredump/cluster"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/util/duration"
)

// end is the last end of a container, according to the status of its pod.
type end struct {
	pod       *corev1.Pod
	container string
	*corev1.ContainerStateTerminated
}

// unrecorded returns lines about the last run of a container of a target, if it has ended without a
// record. newest is the newest record of the target, or nil. The lines depend on nothing that is
// hidden from the user, so they do not reveal the records of privileged processes.
func unrecorded(ctx context.Context, s *cluster.Session, t cluster.Target, newest *v1alpha1.PodCrash) string {
	if t.Crash != "" {
		return ""
	}
	e := lastEnd(ctx, s, t)
	if e == nil || newest != nil && e.isKnownBy(newest) {
		return ""
	}
	crashed := e.dumpsCore() || e.Reason == "OOMKilled"
	lines := describeStop(e.pod, crashed)
	switch {
	case lines != nil && !crashed:
		return cli.Lines(strings.Join(lines, "\n"))
	case e.lost():
		return cli.Line(fmt.Sprintf("The status of pod %s shows that container %s was removed (%s), but not when or how it ended.",
			e.pod.Name, e.container, e.Reason))
	}
	probe := failedProbe(ctx, s, run{string(e.pod.UID), e.container, e.StartedAt.Time, e.FinishedAt.Time})
	if e.ExitCode == 0 && probe == nil && newest != nil {
		return ""
	}
	lines = append(lines, fmt.Sprintf("The status of pod %s shows that container %s ended %s ago: %s.",
		e.pod.Name, e.container, duration.Words(s.App.Now().Sub(e.FinishedAt.Time)), e.describe()))
	lines = append(lines, probe...)
	if reasons := e.possibleReasons(); len(reasons) > 0 {
		lines = append(lines, "This end has no record. Possible reasons:")
		for _, reason := range reasons {
			lines = append(lines, "  - "+reason)
		}
	}
	lines = append(lines, fmt.Sprintf("To see its output, run kubectl logs %s -c %s %s", e.pod.Name, e.container, s.App.Scope(s.Namespace))+e.previous())
	return cli.Lines(strings.Join(lines, "\n"))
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

func (e *end) dumpsCore() bool { return cluster.ExitSignal(e.ExitCode).Fatal() }

// describe returns the error of the container. A program can also exit with the code of a signal.
func (e *end) describe() string {
	text := crash.ExitError(e.ExitCode, e.Reason)
	switch signal := corefile.SignalName(int(cluster.ExitSignal(e.ExitCode).Signal)); {
	case e.ExitCode == 0:
		return "exit code 0, which is no crash"
	case e.Reason == "OOMKilled" && signal != "SIGKILL": // the runtime keeps that reason for the whole run
		return crash.ExitError(e.ExitCode, "") + ", and one of its processes ran out of memory at some time before"
	case text == crash.OutOfMemory:
		return text
	case e.Reason != "Error" && e.Reason != "":
		return text + " (" + e.Reason + ")"
	case signal != "":
		return text + ", usually after " + signal
	}
	return text
}

// possibleReasons returns the reasons for which the end can lack a record.
func (e *end) possibleReasons() []string {
	reasons := []string{"The pod or its namespace has opted out with coredump.example.io/capture."}
	switch {
	case e.ExitCode == 0:
		return nil
	case e.Reason == "StartError":
		return []string{"The container never ran."}
	case e.dumpsCore():
		reasons = append(reasons, "The process dropped root. Its crashes then have no record, or only administrators see them.")
	default:
		reasons = slices.Insert(reasons, 0, "The setting capture.exits is off, so only crashes with a core dump are recorded.")
		switch {
		case e.describe() == crash.OutOfMemory:
		case e.pod.Spec.RestartPolicy != corev1.RestartPolicyAlways:
			reasons = append(reasons, "The exit code is the result of the pod, as in a Job, and its log has no fatal trace.")
		case e.pod.DeletionTimestamp != nil || e.pod.Generation != 1: // it is 0 before Kubernetes 1.33
			reasons = append(reasons, "The kubelet stopped the container, because its pod was deleted, resized or got a new image.")
		}
	}
	return append(reasons, "The record has not arrived yet, has been deleted, or the node handler was not running.")
}

// previous returns the flag of kubectl logs for a container that the kubelet has restarted.
func (e *end) previous() string {
	current := func(c corev1.ContainerStatus) bool { return c.State.Terminated == e.ContainerStateTerminated }
	if slices.ContainsFunc(slices.Concat(e.pod.Status.ContainerStatuses, e.pod.Status.InitContainerStatuses), current) {
		return ""
	}
	return " --previous"
}
