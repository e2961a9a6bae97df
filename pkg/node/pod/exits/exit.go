// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"context"
	"slices"
	"time"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// The reasons of an Exit.
const (
	Error     = "Error"
	OOMKilled = "OOMKilled"
)

// Killed is the exit code after SIGKILL.
const Killed = 137

// Exit describes a container that has run and failed.
type Exit struct {
	Container
	Code int32
	// Reason is Error or OOMKilled, as the runtime reports it. ActualReason is one of them if the
	// counters of the kernel show the reason, and otherwise "".
	Reason, ActualReason string
	Started, Finished    time.Time
	// MemoryLimit is in bytes, or 0 without a limit.
	MemoryLimit int64
	LogPath     string
	// RecordedSince is the time since which this node records exits.
	RecordedSince time.Time
	// found is when the Watcher has found the exit.
	found time.Time
	// outlived is true if the pod was not being deleted at watchTime after found.
	outlived bool
}

// newExit returns the exit of a container that has failed since a time, or nil. Runtimes report
// reasons other than Error and OOMKilled if it could not start (StartError), or if the node has
// restarted (Unknown).
func newExit(c Container, s *runtimeapi.ContainerStatus, since time.Time) *Exit {
	finished := time.Unix(0, s.FinishedAt)
	failed := s.Reason == Error || s.Reason == OOMKilled
	if s.ExitCode == 0 || !failed || s.StartedAt <= 0 || finished.Before(since) {
		return nil
	}
	return &Exit{
		Container: c, Code: s.ExitCode, Reason: s.Reason, Started: time.Unix(0, s.StartedAt), Finished: finished, LogPath: s.LogPath,
		MemoryLimit: max(0, s.GetResources().GetLinux().GetMemoryLimitInBytes()), RecordedSince: since, found: time.Now(),
	}
}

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
