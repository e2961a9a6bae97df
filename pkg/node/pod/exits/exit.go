// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"context"
	"slices"
	"time"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/podexit"
)

// The reasons of an Exit.
const (
	Error     = "Error"
	OOMKilled = "OOMKilled"
)

// Killed is the exit code after SIGKILL.
const Killed = 137

// Exit describes a container that has ended, or has lost a worker.
type Exit struct {
	Container
	// Run lacks its Role until Watcher.FindRole, and a probe until Watcher.FindProbe.
	podexit.Run
	// ActualReason is Error or OOMKilled if the counters of the kernel show the reason, or else "".
	ActualReason string
	// SurvivedKills is true if the container has survived all OOM kills that its counter has shown.
	SurvivedKills bool
	LogPath       string
	// RecordedSince is the time since which this node records exits.
	RecordedSince time.Time
	// found is when the Watcher has found the exit.
	found time.Time
	// outlived is true if the pod was not being deleted at watchTime after found.
	outlived bool
	// kills is the counter oom_kill after the kill of a worker, and 0 for the end of a container.
	kills int64
	// eventRequests is the number of requests for Events.
	eventRequests int
}

// newExit returns the exit of a container that has ended since a time, or nil. It also returns nil
// after a restart of the node, for which runtimes report the reason Unknown.
func newExit(c Container, s *runtimeapi.ContainerStatus, since time.Time) *Exit {
	r := podexit.NewRun(s.ExitCode, s.Reason, s.Message, time.Unix(0, s.StartedAt), time.Unix(0, s.FinishedAt))
	r.MemoryLimit = max(0, s.GetResources().GetLinux().GetMemoryLimitInBytes())
	ran := s.StartedAt > 0 && slices.Contains([]string{"Completed", Error, OOMKilled}, s.Reason)
	known := ran || r.Ending == v1alpha1.EndingStartFailed
	if !known || r.Finished.Before(since) {
		return nil
	}
	return &Exit{Container: c, Run: r, LogPath: s.LogPath, RecordedSince: since, found: time.Now()}
}

// FindRole sets the role of an exit. Call it after its pod has been identified.
func (w *Watcher) FindRole(e *Exit) { e.Role = w.runtime.End(e.Container, e.Finished).Role }

// age returns the time since an exit, also after the clock has been set back.
func (e *Exit) age() time.Duration { return max(time.Since(e.Finished), time.Since(e.found)) }

// OthersKilled reports whether another run in the pod of an exit may have had an OOM kill since a
// time.
func (w *Watcher) OthersKilled(ctx context.Context, e *Exit, since time.Time) bool {
	return slices.ContainsFunc(w.others(e), func(c Container) bool {
		s, err := w.runtime.Status(ctx, c.ContainerID)
		if err != nil {
			return true
		}
		ran := s.FinishedAt <= 0 || s.FinishedAt >= since.UnixNano()
		killed := s.Reason == OOMKilled || s.ExitCode == Killed
		return ran && killed
	})
}

// FailedAgain reports whether only its log could explain an exit, and a later run of the container
// has failed with the same code. It returns an error while it waits for that, for some seconds.
func (w *Watcher) FailedAgain(ctx context.Context, e *Exit) (bool, error) {
	if e.Ending != "" || e.Reason != Error || e.ActualReason == OOMKilled {
		return false, nil
	}
	again := slices.ContainsFunc(w.others(e), func(c Container) bool {
		if c.Name != e.Name || !c.Created.After(e.Created) {
			return false
		}
		s, err := w.runtime.Status(ctx, c.ContainerID)
		return err == nil && s.Reason == Error && s.ExitCode == e.Code
	})
	if !again && time.Since(e.found) < watchTime {
		return false, errTooEarly
	}
	return again, nil
}
