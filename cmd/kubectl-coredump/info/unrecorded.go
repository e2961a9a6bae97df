// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/cmd/kubectl-coredump/cli"
	"example.io/coredump/cmd/kubectl-coredump/cluster"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/duration"
)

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
	if newest != nil && e.canRepeat(newest, s.App.Now()) {
		lines = append(lines, "If this end repeats the crash, it can wait on the node for up to 30 minutes before it is counted.")
	} else if reasons := e.possibleReasons(); len(reasons) > 0 {
		lines = append(lines, "This end has no record. Possible reasons:")
		for _, reason := range reasons {
			lines = append(lines, "  - "+reason)
		}
	}
	lines = append(lines, fmt.Sprintf("To see its output, run kubectl logs %s -c %s %s", e.pod.Name, e.container, s.App.Scope(s.Namespace))+e.previous())
	return cli.Lines(strings.Join(lines, "\n"))
}

// canRepeat reports whether the end can be a repeat that an old crash loop delays. A crash that
// keeps its core does not say whether it is part of one.
func (e *end) canRepeat(c *v1alpha1.PodCrash, now time.Time) bool {
	recentCore := c.RepeatDelay() == 0 && now.Sub(c.LastTime()) < 30*time.Minute
	waits := recentCore || crashgroup.RepeatsWait(c.Status.RepeatsDueTime, now)
	return waits && e.container == c.Spec.ContainerName && e.ExitCode == cluster.ExitCode(&c.Spec.Process)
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
		case e.pod.Spec.RestartPolicy != corev1.RestartPolicyAlways && e.Reason != "OOMKilled": // as on nodes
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
