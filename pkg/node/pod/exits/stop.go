// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"context"
	"errors"
	"slices"
	"time"
)

const (
	// watchTime is how much later than the kubelet this program may see the change of a pod.
	watchTime = 4 * time.Second
	// stopTime is the time that a slow node needs to stop a pod, in addition to its grace period.
	stopTime = time.Minute
)

// errTooEarly is returned while the kubelet may still be stopping the pod, or reporting why.
var errTooEarly = errors.New("the pod may be stopping")

// Stopped reports whether the kubelet has stopped a container for a reason other than its health.
// It returns an error until that is known, which usually takes a second.
//
// The API shows an eviction by the kubelet, or a shutdown of the node, only after the sandbox has
// stopped. Until then, the kubelet neither updates the status of the pod nor creates a container;
// see SyncTerminatingPod in k8s.io/kubernetes/pkg/kubelet. So either shows that the pod continues.
// If nothing happens for longer than a stop can take, the exit is no stop.
func (w *Watcher) Stopped(ctx context.Context, e *Exit) (bool, error) {
	end := w.runtime.End(e.Container, e.Finished) // before the sandbox, because it is reported after a stop, too
	if end.Requested || w.restartedWithAnother(ctx, e) {
		return true, nil
	}
	if end.Deleting && e.outlived {
		return false, nil // the sandbox stops because of a later deletion
	}
	e.outlived = !end.Deleting && time.Since(e.found) >= watchTime
	patience := watchTime
	if !slices.ContainsFunc(w.others(e), func(c Container) bool { return c.Created.After(e.Finished) }) {
		if stopped, err := w.runtime.SandboxStopped(ctx, e.Sandbox); stopped || err != nil {
			return stopped, err
		}
		patience = end.Grace + stopTime
	}
	if !end.Reported && e.age() < patience {
		return false, errTooEarly
	}
	return false, nil
}

// TaskStopped is like Stopped, for a container that can end its pod, as in a Job. The sandbox
// then stops in any case, so only the status of the pod shows why.
func (w *Watcher) TaskStopped(ctx context.Context, e *Exit) (bool, error) {
	end := w.runtime.End(e.Container, e.Finished)
	if end.Undisturbed {
		return w.restartedWithAnother(ctx, e), nil
	}
	stopped, err := w.Stopped(ctx, e)
	if stopped && !end.Reported && e.age() < end.Grace+stopTime {
		return false, errTooEarly
	}
	return stopped, err
}

// StopRequested reports whether the API already shows that the kubelet had to stop a container.
func (w *Watcher) StopRequested(e *Exit) bool {
	return w.runtime.End(e.Container, e.Finished).Requested
}

// restartedWithAnother reports whether another container has ended before an exit, with
// the action RestartAllContainers. The kubelet then kills the remaining ones.
func (w *Watcher) restartedWithAnother(ctx context.Context, e *Exit) bool {
	return slices.ContainsFunc(w.others(e), func(c Container) bool {
		if c.Name == e.Name || running(c) {
			return false
		}
		s, err := w.runtime.Status(ctx, c.ContainerID)
		finished := time.Unix(0, s.GetFinishedAt())
		// The kubelet can start a container before it notices that end, and removes the cause last.
		together := finished.After(e.Created) || c.Removed.After(e.Finished)
		return err == nil && together && finished.Before(e.Finished) && w.runtime.RestartsAll(c, s.ExitCode)
	})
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
