// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"time"

	"example.io/coredump/pkg/plugin/podstate"
	"example.io/coredump/pkg/util/duration"
)

// longestBackOff is the time between the restarts of an old crash loop, by default.
const longestBackOff = 5 * time.Minute

// Symptoms are the facts in the pods of a failure that its text omits.
type Symptoms struct {
	// Began is the beginning of the failure, or zero if it is unknown. Kubernetes does not keep
	// that of a crash loop, so the restarts give an estimate.
	Began time.Time
	// Statuses are the words that kubectl get pods shows during the failure, such as OOMKilled.
	Statuses []string
	// Restarts counts the restarts of State.Container in all failing pods. OtherRestarts is the
	// highest count of a further container that keeps crashing, in any of these pods.
	Restarts, OtherRestarts int64
}

// Symptoms returns the symptoms of a workload that fails.
func (s *State) Symptoms(now time.Time) (found Symptoms) {
	if s.of == nil {
		return found
	}
	f := &s.of.finding
	found.Began = f.since
	if loop := now.Add(-time.Duration(s.Restarts) * longestBackOff); f.ended() && loop.Before(f.since) {
		found.Began = duration.Later(loop, f.pod.CreationTimestamp.Time)
	} else if f.reason == lacksPods && f.since.IsZero() && s.of.controller != nil {
		found.Began = s.of.controller.GetCreationTimestamp().Time
	}
	pods := s.failing
	if len(pods) == 0 && f.pod != nil { // it has ended
		pods = append(pods, f.pod)
	}
	for _, p := range pods {
		found.Statuses = appendNew(found.Statuses, p.Status.Reason)
		for _, run := range podstate.RunsOf(p) {
			found.add(s, &run, now)
		}
	}
	return found
}

// add adds a run in a failing pod of a workload.
func (found *Symptoms) add(s *State, run *podstate.Run, now time.Time) {
	status := func(reason string) {
		if run.Init {
			reason = "Init:" + reason
		}
		found.Statuses = appendNew(found.Statuses, reason)
	}
	restarts := int64(run.Status().RestartCount)
	if run.Container == s.Container && !run.Previous {
		found.Restarts += restarts
	}
	if run.Waiting != nil {
		status(run.Waiting.Reason)
	}
	if run.Terminated == nil || !stillFails(run, now) {
		return
	}
	status(run.Terminated.Reason)
	if restarts > 0 { // a loop has this status only during a part of each round
		status("CrashLoopBackOff")
	}
	if run.Container != s.Container || run.Pod.Name != s.Pod {
		found.OtherRestarts = max(found.OtherRestarts, restarts)
	}
}
