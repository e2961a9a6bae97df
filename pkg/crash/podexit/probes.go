// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/lastwords"
)

// probes contains parts of the messages of the Events Killing and Unhealthy. Nothing else in the
// API names the probe; see computePodActions and prober.probe in k8s.io/kubernetes/pkg/kubelet.
var probes = []struct {
	ending             v1alpha1.Ending
	killing, unhealthy string
}{
	{v1alpha1.EndingLivenessProbe, " failed liveness probe", "Liveness probe failed:"},
	{v1alpha1.EndingStartupProbe, " failed startup probe", "Startup probe failed:"},
}

// EventSelector returns the field selector for the Events of a pod.
func EventSelector(podUID string) string { return "involvedObject.uid=" + podUID }

// CanBeProbeKill reports whether a run was long enough for a liveness or startup probe to end it.
func (r *Run) CanBeProbeKill() bool {
	return r.Ending == "" && r.ProbeAfter > 0 && r.Finished.Sub(r.Started) >= r.ProbeAfter
}

// NamesProbe reports whether an Event has shown which probe ended a run.
func (r *Run) NamesProbe() bool { return r.Ending.ByKubelet() && r.Ending != v1alpha1.EndingKubelet }

// FindProbe sets Ending and Message from the Events of the pod. It names a probe only if the
// kubelet has reported the kill during the run. The times of both come from the clock of the node.
func (r *Run) FindProbe(container string, events []corev1.Event) {
	if lastwords.Signaled(r.Code) && r.CanBeProbeKill() {
		r.Ending = v1alpha1.EndingKubelet
	}
	// Events have whole seconds, so one in the second of the start can belong to the previous run.
	during := func(t time.Time) bool { return !r.Started.IsZero() && t.After(r.Started) && !t.After(r.Finished) }
	for _, probe := range probes {
		for i := range events {
			e := &events[i]
			now := during(e.FirstTimestamp.Time) || during(e.LastTimestamp.Time)
			if now && e.Reason == "Killing" && strings.Contains(e.Message, " "+container+probe.killing) {
				r.Ending = probe.ending
				r.Message = r.lastFailure(container, probe.unhealthy, events)
			}
		}
	}
}

// lastFailure returns the message of the last Event Unhealthy of the run from a prefix on, or "".
func (r *Run) lastFailure(container, prefix string, events []corev1.Event) (message string) {
	last := r.Started
	for i := range events {
		e := &events[i]
		own := e.Reason == "Unhealthy" && strings.HasSuffix(e.InvolvedObject.FieldPath, "{"+container+"}")
		_, output, _ := strings.Cut(e.Message, prefix)
		if own && strings.TrimSpace(output) != "" && e.LastTimestamp.After(last) && !e.FirstTimestamp.After(r.Finished) {
			last = e.LastTimestamp.Time
			message = prefix + output
		}
	}
	return message
}
