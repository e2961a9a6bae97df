// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Timing contains the settings of a probe. The times are seconds.
type Timing struct {
	InitialDelay int32 `json:"initialDelay,omitempty"`
	Period       int32 `json:"period"`
	Timeout      int32 `json:"timeout"`
	Threshold    int32 `json:"threshold"`
}

// timingOf returns the zero value for nil.
func timingOf(p *corev1.Probe) Timing {
	if p == nil {
		return Timing{}
	}
	return Timing{p.InitialDelaySeconds, p.PeriodSeconds, p.TimeoutSeconds, p.FailureThreshold}
}

// Timing returns the settings of the liveness probe or of the startup probe.
func (r *Role) Timing(probe v1alpha1.Ending) Timing {
	if probe == v1alpha1.EndingStartupProbe {
		return r.Startup
	}
	return r.Liveness
}

// failedProbe returns v1alpha1.ContainerExit.Probe.
//
// The kubelet begins an attempt after each period, but not before the last one has ended; see
// worker.run in k8s.io/kubernetes/pkg/kubelet/prober. So the attempt before the failed ones began
// within the window. It exists only if the window begins after the initial delay. A startup probe
// ends with its first success.
func (e *Evidence) failedProbe(v Verdict) *v1alpha1.FailedProbe {
	probe := cmp.Or(v.Ending, v.Probe)
	if named := probe.ByProbe() && probe != v1alpha1.EndingKubelet; !named || e.outOfMemory() {
		return nil
	}
	t := e.Status.Role.Timing(probe)
	p := &v1alpha1.FailedProbe{Type: probe, FailureThreshold: t.Threshold}
	stop := e.stopTime(v)
	if stop.IsZero() {
		return p
	}
	p.StopSeconds = new(e.secondsSince(stop))
	interval := int64(max(t.Period, t.Timeout))
	window := int64(t.Threshold)*interval + int64(t.Timeout)
	p.FailingSeconds = window - interval
	probed := stop.Unix()-window >= e.Started.Unix()+int64(t.InitialDelay)
	if probed && probe == v1alpha1.EndingLivenessProbe {
		p.WindowSeconds = window
	}
	return p
}

// stopTime returns the second in which the kubelet began to kill the run after a failed probe, or
// zero. Without an Event, a run that ends like the previous one has been stopped as long before.
func (e *Evidence) stopTime(v Verdict) time.Time {
	previous := &e.Others.Previous
	if !v.Inferred || previous.Stop.IsZero() || !e.repeatsCode() {
		return e.Events.Stop
	}
	stopping := previous.Time.Truncate(time.Second).Sub(previous.Stop)
	if stopping >= e.Length() {
		return time.Time{}
	}
	return e.Finished.Truncate(time.Second).Add(-stopping)
}

// secondsSince returns the time from a moment to the end. It rounds both down, like a record.
func (e *Evidence) secondsSince(t time.Time) int64 { return max(e.Finished.Unix()-t.Unix(), 0) }
