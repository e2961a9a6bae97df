// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrun

import (
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Stop is the moment in which the kubelet has begun to kill a run after a failed probe. Like the
// times of Events and records, it is rounded down to a second. Its methods report only what the
// times prove, so they all return false if Time is unknown.
type Stop struct {
	// Probe is "" if no probe is known to have ended the run.
	Probe v1alpha1.Ending
	// Time is zero if it is unknown.
	Time time.Time
	// Threshold is the number of failed attempts before the kill, or 0 if it is unknown.
	Threshold int32
	// Window is v1alpha1.FailedProbe.WindowSeconds.
	Window time.Duration
}

// StopOf returns the kill of a run with a probe, which can be nil, and the time of its end.
func StopOf(p *v1alpha1.FailedProbe, end time.Time) Stop {
	if p == nil {
		return Stop{}
	}
	s := Stop{Probe: p.Type, Threshold: p.FailureThreshold, Window: seconds(p.WindowSeconds)}
	if p.StopSeconds != nil {
		s.Time = end.Truncate(time.Second).Add(-seconds(*p.StopSeconds))
	}
	return s
}

// Precedes reports whether something at a time cannot have caused the kill. In the second of the
// kill, that needs several failed attempts, because those are at least a second apart.
func (s Stop) Precedes(t time.Time) bool {
	first := s.Time.Add(time.Second)
	if s.Threshold > 1 {
		first = s.Time
	}
	return !s.Time.IsZero() && !t.Before(first)
}

// PassedSince reports whether the probe has succeeded after a time.
func (s Stop) PassedSince(t time.Time) bool {
	return !s.Time.IsZero() && s.Window > 0 && t.Before(s.Time.Add(-s.Window))
}

// ProbeAfterError returns the probe of an exit if that began to fail only after the program's
// uncaught error, and otherwise "". The exit can be nil.
func ProbeAfterError(e *v1alpha1.ContainerExit) v1alpha1.Ending {
	if e == nil || e.Probe == nil || e.Probe.StopSeconds == nil || e.TraceSeconds == nil {
		return ""
	}
	if p := e.Probe; p.FailureThreshold > 0 && *e.TraceSeconds > *p.StopSeconds+p.FailingSeconds {
		return p.Type
	}
	return ""
}

func seconds(n int64) time.Duration { return time.Duration(n) * time.Second }
