// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
)

// Exit describes a container that has ended, or has lost a worker. It is saved as JSON while it
// waits.
type Exit struct {
	Container        `json:"container"`
	podexit.Evidence `json:"evidence"`
	LogPath          string `json:"logPath,omitempty"`
	// Kills is the counter oom_kill after the kill of a worker, and 0 for the end of a container.
	Kills int64 `json:"kills,omitempty"`

	// ModeNone is true if the node handler runs in mode none.
	ModeNone bool `json:"-"`

	// The Attempt sets the remaining fields, because their sources disappear.

	// Identity is empty until the pod is identified.
	Identity identity.Container `json:"identity,omitzero"`
	// Text is the end of the log, at most v1alpha1.MaxLogBytes.
	Text []byte `json:"text,omitempty"`
	// Memory is the memory of the container before the end, or nil.
	Memory *v1alpha1.MemoryUsage `json:"memory,omitempty"`
	// Leftover is v1alpha1.ContainerExit.LeftoverBytes.
	Leftover int64 `json:"leftover,omitempty"`
	// PodMemory is v1alpha1.ContainerExit.PodMemory.
	PodMemory *v1alpha1.PodMemory `json:"podMemory,omitempty"`

	// Join is nil unless the exit is joined with a core file; see Watcher.Join.
	Join *Join `json:"join,omitempty"`
}

// newExit returns the exit of a container.
func (w *Watcher) newExit(c Container, s *runtimeapi.ContainerStatus) *Exit {
	e := &Exit{Container: c, LogPath: s.LogPath}
	e.Run = podexit.NewRun(s.ExitCode, s.Reason, s.Message, time.Unix(0, s.StartedAt), time.Unix(0, s.FinishedAt))
	e.MemoryLimit = max(0, s.GetResources().GetLinux().GetMemoryLimitInBytes())
	if s.Resources == nil { // cri-dockerd reports none
		e.MemoryLimit = w.runtime.MemoryLimit(c)
	}
	e.Found = time.Now()
	e.RecordedSince = w.Since()
	if incomplete := s.StartedAt <= 0 || s.Reason == ""; incomplete && e.Ending == "" {
		e.Unseen = true
	}
	return e
}

// isOld reports whether an exit has happened before the node could record it.
func (e *Exit) isOld() bool { return e.Unseen || e.Finished.Before(e.RecordedSince) }

// Observe updates the status of an exit, and the facts about the other runs in its pod. Call it
// after the pod has been identified.
func (w *Watcher) Observe(ctx context.Context, e *Exit) error {
	status := w.runtime.End(e.Container, e.Finished) // before the sandbox, because it is reported after a stop, too
	others := w.othersOf(e)
	others.Continued = slices.ContainsFunc(w.others(e), func(c Container) bool { return c.Created.After(e.Finished) })
	// After a restart of the node, the kubelet reports the ends of the shutdown as undisturbed.
	// This program has then restarted too.
	reportedBefore := e.Status != nil && e.Status.Undisturbed
	unwatched := e.Finished.Before(w.created) && !reportedBefore
	undecided := !status.Undisturbed || unwatched
	if undecided && !others.Continued && !status.Requested {
		var err error
		if others.SandboxStopped, err = w.runtime.SandboxStopped(ctx, e.Sandbox); err != nil {
			return err
		}
	}
	others.SandboxLost = others.SandboxStopped && status.Undisturbed && !status.Deleting && !status.Halted
	e.Observe(status, others, time.Now())
	return nil
}

// ReadEvents requests the Events of an exit. It returns an error only if ctx has ended.
func (w *Watcher) ReadEvents(ctx context.Context, e *Exit) error {
	all, err := w.runtime.Events(ctx, e.Container)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	reads := e.Events.Reads + 1
	if err == nil {
		e.Events = podexit.ReadEvents(&e.Run, e.Name, all)
	} else {
		w.eventWarning.Do(func() {
			klog.FromContext(ctx).Info("Failed to read Events; kills after failed probes may not name the probe", "err", err)
		})
	}
	e.Events.Reads = reads
	e.Events.Unreadable = err != nil
	e.Events.Forbidden = apierrors.IsForbidden(err)
	return nil
}

// ReadJob requests the Job of an exit. It returns an error only if ctx has ended.
func (w *Watcher) ReadJob(ctx context.Context, e *Exit) error {
	expired, err := w.runtime.JobExpired(ctx, e.Container)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		klog.FromContext(ctx).V(2).Info("Failed to read a Job; the termination of its pod counts as a stop", "err", err)
	}
	e.JobExpired = &expired
	return nil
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
		killed := s.Reason == crash.OOMKilled || s.ExitCode == lastwords.Killed
		return ran && killed
	})
}

// OtherNames returns the names of the other containers in the pod of an exit, by their runs.
func (w *Watcher) OtherNames(e *Exit) map[cgroup.ID]string {
	names := map[cgroup.ID]string{}
	for _, c := range w.others(e) {
		if c.Name != e.Name {
			names[c.ID] = c.Name
		}
	}
	return names
}

// others returns the other runs in the sandbox of an exit, oldest first.
func (w *Watcher) others(e *Exit) (runs []Container) {
	for _, c := range *w.listed.Load() {
		if c.Sandbox == e.Sandbox && c.ID != e.ID {
			runs = append(runs, c)
		}
	}
	return runs
}
