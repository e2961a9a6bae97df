// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/linux/cgroup"
)

// Run is one run of a container, as the runtime lists it. A restart is another run.
type Run struct {
	cgroup.ID
	Namespace, Pod, Name string
	// Sandbox is the ID of the sandbox of the pod.
	Sandbox string
	Created time.Time
	State   runtimeapi.ContainerState
	// Restarted is true if the container has had an earlier run.
	Restarted bool `json:"-"`
}

// Runs returns the containers that the kubelet has created and not removed yet.
func (c *CRI) Runs(ctx context.Context) ([]Run, error) { return c.runs(ctx, nil) }

// runs is like Runs with a filter, which can be nil.
func (c *CRI) runs(ctx context.Context, filter *runtimeapi.ContainerFilter) ([]Run, error) {
	service, _ := c.get()
	if service == nil {
		return nil, ErrNoRuntime
	}
	all, err := service.ListContainers(klog.NewContext(ctx, logr.Discard()), filter)
	if err != nil {
		return nil, fmt.Errorf("list the containers of the container runtime: %w", err)
	}
	runs := make([]Run, 0, len(all))
	for _, r := range all {
		if r.Labels[labelPodUID] == "" {
			continue
		}
		run := newRun(r)
		// Docker lists a container that could not start as created. Only its status shows the end.
		if run.State == runtimeapi.ContainerState_CONTAINER_CREATED && c.IsDocker() {
			if s, err := c.Status(ctx, r.Id); err == nil {
				run.State = s.State
			}
		}
		runs = append(runs, run)
	}
	return runs, nil
}

func newRun(c *runtimeapi.Container) Run {
	labels := c.Labels
	return Run{
		PodUID: labels[labelPodUID], ContainerID: c.Id,
		Namespace: labels[labelPodNamespace], Pod: labels[labelPodName], Name: labels[labelContainerName],
		Sandbox: c.PodSandboxId, Created: createdAt(c.CreatedAt), State: c.State, Restarted: c.GetMetadata().GetAttempt() > 0,
	}
}

// SandboxStopped reports whether the sandbox of a pod has been stopped or removed.
func (c *CRI) SandboxStopped(ctx context.Context, id string) (bool, error) {
	service, _ := c.get()
	if service == nil {
		return false, ErrNoRuntime
	}
	got, err := service.PodSandboxStatus(klog.NewContext(ctx, logr.Discard()), id, false)
	if err == nil {
		return got.GetStatus().GetState() == runtimeapi.PodSandboxState_SANDBOX_NOTREADY, nil
	}
	if err = criError(id, err); errors.Is(err, ErrNoContainer) {
		return true, nil
	}
	return false, err
}
