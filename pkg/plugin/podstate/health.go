// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package podstate interprets the status of a pod for all commands: the runs of its containers,
// their Health, and the names of its workload. It sends no request.
package podstate

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/util/duration"
)

const (
	// StableTime is the length of a run after which the kubelet no longer sees a crash loop.
	StableTime = 10 * time.Minute
	// minRecovery is the shortest run that shows a recovery.
	minRecovery = 2 * time.Minute
)

// Health says whether a container has recovered from the end of a run.
type Health int

const (
	// Healthy means that the end was no failure, or is over. The container need not be ready.
	Healthy Health = iota
	// Unproven means that the container is ready, but has not yet run for twice as long as before.
	// That time is at least 2 and at most 10 minutes.
	Unproven
	// Failing means that the container has failed, and is not ready.
	Failing
)

// Health returns the health of a container after a run that has ended. Only its last end counts.
func (r *Run) Health(now time.Time) Health {
	c := r.Status()
	completed := r.Terminated.ExitCode == 0 && !r.Restarts()
	superseded := r.Previous && c.State.Terminated != nil
	backsOff := c.State.Waiting != nil && c.State.Waiting.Reason == "CrashLoopBackOff"
	switch {
	case completed, superseded, r.IsStop():
		return Healthy
	case c.State.Terminated != nil, backsOff:
		return Failing
	case c.State.Running == nil, r.Recovered(now):
		return Healthy
	case c.Ready:
		return Unproven
	}
	return Failing
}

// Recovered reports whether a time without a failure shows that a crash loop is over. failedRun is
// the length of the run that has failed last, or 0 if it is unknown.
func Recovered(withoutFailure, failedRun time.Duration) bool {
	return withoutFailure >= min(max(2*failedRun, minRecovery), StableTime)
}

// Recovered applies the function Recovered to the run after an end.
func (r *Run) Recovered(now time.Time) bool { return Recovered(r.RunsAgainFor(now), r.Length()) }

// RunsAgainFor returns the length of the run after an end, or 0 if the container does not run.
func (r *Run) RunsAgainFor(now time.Time) time.Duration {
	next := r.Status().State.Running
	if next == nil {
		return 0
	}
	return now.Sub(duration.Later(next.StartedAt.Time, r.Terminated.FinishedAt.Time))
}

// Length returns the length of a run that has ended, or 0 if it could not start.
func (r *Run) Length() time.Duration {
	if r.Terminated.StartedAt.Unix() <= 0 {
		return 0
	}
	return r.Terminated.FinishedAt.Sub(r.Terminated.StartedAt.Time)
}

// RepeatsQuickly reports whether a run that has ended was short, and is not the first one.
func (r *Run) RepeatsQuickly() bool {
	return r.Status().RestartCount > 1 && r.Length() < StableTime && !r.Lost()
}

// Restarts reports whether the container of a run starts again after any end, as a sidecar does.
func (r *Run) Restarts() bool {
	role := podexit.RoleOf(r.Pod, r.Container)
	return role.Restarts() && !role.Init
}

// Status returns the status of the container of a run.
func (r *Run) Status() corev1.ContainerStatus {
	all := r.Pod.Status.ContainerStatuses
	if r.Init {
		all = r.Pod.Status.InitContainerStatuses
	}
	return all[slices.IndexFunc(all, func(c corev1.ContainerStatus) bool { return c.Name == r.Container })]
}
