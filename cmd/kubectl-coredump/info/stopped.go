// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/cmd/kubectl-coredump/cli"
)

// stops describes the reasons in the status of a pod that the kubelet has stopped. They are from
// eviction, preemption, nodeshutdown and active_deadline.go in k8s.io/kubernetes/pkg/kubelet.
var stops = map[string]string{
	"Evicted":          "was evicted",
	"Preempting":       "was preempted",
	"Terminated":       "was stopped with its node",
	"DeadlineExceeded": "was stopped at its deadline",
}

// describeStop returns lines that say why the kubelet has stopped a pod, or nil if it has not.
func describeStop(p *corev1.Pod, crashed bool) []string {
	stop := stops[p.Status.Reason]
	if stop == "" {
		return nil
	}
	if !crashed {
		stop += ", which is no crash"
	}
	lines := []string{fmt.Sprintf("Pod %s %s.", p.Name, stop)}
	if why := strings.TrimSpace(p.Status.Message); why != "" {
		lines = append(lines, "The kubelet reports: "+cli.Line(why))
	}
	return lines
}

// lost reports whether the kubelet has not seen the end. The status then has no times, and the exit
// code 137 regardless of the real one.
func (e *end) lost() bool { return e.FinishedAt.IsZero() }

// time returns the time of the end. If it is lost, the last change of the pod is an estimate.
func (e *end) time() time.Time {
	t := e.FinishedAt.Time
	for _, c := range e.pod.Status.Conditions {
		if e.lost() && c.LastTransitionTime.After(t) {
			t = c.LastTransitionTime.Time
		}
	}
	return t
}
