// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"slices"
	"time"

	"example.io/coredump/pkg/crash/podexit"
)

// runStateTimeout limits the requests to the runtime for RunStates. It is short because the volume
// is not scanned meanwhile. Tests change it.
var runStateTimeout = time.Second

// RunState is the state of the run that has written a file to a volume.
type RunState int

const (
	// RunUnknown means that no known run includes the time of the file, or that its end is unknown.
	RunUnknown RunState = iota
	// RunContinues means that all runs that include the time of the file are still running.
	RunContinues
	// RunEnded means that one of them has ended, but a container with another name can still use
	// the file: it can write there, and runs or has yet to start.
	RunEnded
	// RunEndedAlone is like RunEnded without such a container.
	RunEndedAlone
)

// RunStates returns the state for a file that was finished at a time. It sends no request.
type RunStates func(at time.Time) RunState

// VolumeRunStates returns the current states for the files of a valid request. It prefers the
// runtime, because the status of a pod can show an end only after the next run has begun.
func (s *Sources) VolumeRunStates(ctx context.Context, r *VolumeRequest) RunStates {
	return s.writersOf(ctx, r).stateAt
}

// RunEnd describes the end of a run. The zero value stands for an unknown run.
type RunEnd struct {
	// Pending is true while the run continues. The other fields are then zero.
	Pending bool
	// Time can be up to a second late.
	Time time.Time
	// Failed is true if the exit code is known, and is not 0.
	Failed bool
}

// VolumeRunEnds returns the ends of the last two runs of each container that can write to the
// volume of a valid request, by RunStart.ID. It has the same sources as VolumeRunStates.
func (s *Sources) VolumeRunEnds(ctx context.Context, r *VolumeRequest) map[string]RunEnd {
	ends := map[string]RunEnd{}
	for _, w := range s.writersOf(ctx, r) {
		for _, run := range w.runs {
			pending := run.Finished.IsZero()
			ends[run.ID] = RunEnd{Pending: pending, Time: run.Finished, Failed: run.failed && !pending}
		}
	}
	return ends
}

// isFailure reports whether the runtime has seen a run exit with a code other than 0.
func isFailure(code int32, reason string, started time.Time) bool {
	return code != 0 && !podexit.NewRun(code, reason, "", started, time.Time{}).Unseen
}

// writersOf returns the containers that can write to the volume of a request.
func (s *Sources) writersOf(ctx context.Context, r *VolumeRequest) writers {
	ctx, cancel := context.WithTimeout(ctx, runStateTimeout)
	defer cancel()
	listed := s.CRI.runsOfPod(ctx, r.Pod.PodUID)
	var all writers
	if p := s.Kubernetes.cache.byUID(r.Pod.PodUID); p != nil {
		for _, c := range p.Containers {
			if slices.Contains(r.PossibleWriters, c.Name) {
				all = append(all, newWriter(p, &c, s.CRI.lastOf(ctx, listed, c.Name)))
			}
		}
	}
	return all
}

// writer is a container that can write to a volume.
type writer struct {
	// runs are its last runs, newest first.
	runs []instance
	// active is true if it runs or has yet to start.
	active bool
}

// newWriter returns a writer with the runs from the runtime, or else with those from the status.
func newWriter(p *pod, c *container, runs []instance) writer {
	if len(runs) == 0 {
		runs = slices.Clone(c.Instances)
		for i, run := range runs {
			if !run.Finished.IsZero() { // the status has only whole seconds
				runs[i].Finished = run.Finished.Add(time.Second)
			}
		}
	}
	running := len(runs) > 0 && runs[0].Finished.IsZero()
	restarts := c.Restarts && !c.Role.Init
	starts := len(runs) == 0 || restarts
	if p.finished || p.Terminating || !p.Deleted.IsZero() {
		starts = false
	}
	if running && !p.Deleted.IsZero() { // no status will show the end of that run
		runs = runs[1:]
	}
	return writer{runs: runs, active: running || starts}
}

type writers []writer

func (all writers) stateAt(at time.Time) RunState {
	isActive := func(w writer) bool { return w.active }
	state := RunUnknown
	for i, w := range all {
		n := slices.IndexFunc(w.runs, func(run instance) bool { return !run.Started.After(at) })
		switch {
		case n < 0:
		case w.runs[n].Finished.IsZero():
			state = max(state, RunContinues)
		case w.runs[n].Finished.Before(at):
		case slices.ContainsFunc(all[:i], isActive), slices.ContainsFunc(all[i+1:], isActive):
			state = RunEnded
		default:
			return RunEndedAlone
		}
	}
	return state
}
