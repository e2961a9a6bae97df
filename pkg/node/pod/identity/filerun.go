// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"slices"
	"time"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// runTimeout limits the requests to the runtime for the run of a file. Tests change it.
var runTimeout = 2 * time.Second

// RunStart identifies a run of a container. The zero value stands for an unknown run.
type RunStart struct {
	// ID has the format of the pod status, such as containerd://3f1c….
	ID string `json:"id"`
	// Started is the creation of the run at the runtime, or the second of its start in the status.
	Started time.Time `json:"started"`
	// Restarted is true if the container has had an earlier run.
	Restarted bool `json:"restarted,omitempty"`
}

// runDuring returns the run of a container in which a file was finished, at some time between from
// and to. It returns zero unless exactly one run fits.
//
// It prefers the runtime, because the status of a pod has only whole seconds. On a busy node, the
// status can also show a run that has already ended.
func (s *Sources) runDuring(ctx context.Context, p *pod, name string, from, to time.Time) RunStart {
	runs := s.CRI.lastInstances(ctx, p.UID, name, to)
	if c := p.container(name); len(runs) == 0 && c != nil {
		runs = slices.DeleteFunc(slices.Clone(c.Instances), func(i instance) bool { return i.Started.After(to) })
		from = from.Truncate(time.Second)
	}
	if len(runs) == 0 {
		return RunStart{}
	}
	ended := !runs[0].Finished.IsZero() && runs[0].Finished.Before(from)
	ambiguous := len(runs) > 1 && !runs[1].Finished.Before(from)
	if ended || ambiguous {
		return RunStart{}
	}
	return runs[0].RunStart
}

// lastInstances returns the last two runs of a container that were created up to a time, newest
// first. It returns nil if c is nil, or if the runtime does not respond.
func (c *CRI) lastInstances(ctx context.Context, podUID, name string, until time.Time) []instance {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	runs := slices.DeleteFunc(c.runsOfPod(ctx, podUID), func(r Run) bool { return r.Created.After(until) })
	return c.lastOf(ctx, runs, name)
}

// runsOfPod returns the runs of a pod, newest first. It returns nil if c is nil, or if the runtime
// does not respond.
func (c *CRI) runsOfPod(ctx context.Context, podUID string) []Run {
	if c == nil {
		return nil
	}
	ofPod := &runtimeapi.ContainerFilter{LabelSelector: map[string]string{labelPodUID: podUID}}
	runs, _ := c.runs(ctx, ofPod) // the status of the pod is enough
	slices.SortFunc(runs, func(a, b Run) int { return b.Created.Compare(a.Created) })
	return slices.DeleteFunc(runs, func(r Run) bool { return r.PodUID != podUID })
}

// lastOf returns the last two runs of a container in a result of runsOfPod, with their ends.
func (c *CRI) lastOf(ctx context.Context, runs []Run, name string) (last []instance) {
	for _, r := range runs {
		if r.Name != name || len(last) == 2 {
			continue
		}
		end, err := c.endOf(ctx, r)
		if err != nil {
			break // the kubelet removes the older run first
		}
		_, scheme := c.get()
		start := RunStart{ID: scheme + "://" + r.ContainerID, Started: r.Created, Restarted: r.Restarted}
		last = append(last, instance{
			RunStart: start, Finished: createdAt(end.GetFinishedAt()),
			failed: isFailure(end.GetExitCode(), end.GetReason(), r.Created),
		})
	}
	return last
}

// endOf returns the status of a run, or nil while it is running. It sends a request only if neither
// the list nor an earlier status has the answer.
func (c *CRI) endOf(ctx context.Context, r Run) (*runtimeapi.ContainerStatus, error) {
	if r.State == runtimeapi.ContainerState_CONTAINER_RUNNING {
		return nil, nil
	}
	if known, ok := c.ended.Get(r.ContainerID); ok {
		return known.(*runtimeapi.ContainerStatus), nil
	}
	return c.Status(ctx, r.ContainerID)
}
