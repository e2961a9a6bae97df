// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"slices"
	"time"
)

// VolumeRequest describes what the annotations collect-volume and collect-files of a pod request.
type VolumeRequest struct {
	// Pod is Unconfirmed, and names no container.
	Pod Container
	// Running is true if a container of the pod runs, so that its volumes exist.
	Running bool
	// Finished is true if the pod has succeeded or failed, so that its volumes are not set up
	// again.
	Finished bool
	collectedVolume
}

// VolumeRequests returns the requests of the pods of this node that are not deleted. listed is
// false while kube-apiserver has not listed the pods, so that requests can be missing.
func (s *Sources) VolumeRequests() (requests []VolumeRequest, listed bool) {
	if s.Kubernetes == nil {
		return nil, true
	}
	listed = s.Kubernetes.HasSynced()
	pods := slices.DeleteFunc(s.Kubernetes.cache.list(), func(p *pod) bool { return p.collected == nil || !p.Deleted.IsZero() })
	requests = make([]VolumeRequest, len(pods))
	for i, p := range pods {
		requests[i] = VolumeRequest{
			Pod: Container{Verified: true, Unconfirmed: true}, Running: p.isRunning(), Finished: p.finished, collectedVolume: *p.collected,
		}
		requests[i].Pod.setPod(p, "")
	}
	return requests, listed
}

// VolumeRun returns the run that the first writer of a valid request had at a time, or zero.
func (s *Sources) VolumeRun(ctx context.Context, r *VolumeRequest, at time.Time) RunStart {
	p := s.Kubernetes.cache.byUID(r.Pod.PodUID)
	if p == nil {
		return RunStart{}
	}
	return s.runDuring(ctx, p, r.Writers[0], at, at)
}

// VolumeWriter returns the container to which a file of a valid request belongs, with its settings
// at the file's time or later. run is a result of VolumeRun for that time. VolumeWriter returns
// ErrUnavailable if kube-apiserver does not respond.
func (s *Sources) VolumeWriter(ctx context.Context, r *VolumeRequest, run RunStart, at time.Time) (Container, error) {
	c := r.Pod
	c.Container = r.Writers[0]
	if p := s.Kubernetes.cache.byUID(c.PodUID); p != nil {
		if run.ID == "" {
			c.Container, run = s.laterWriter(ctx, p, r, at)
		}
		c.Sources = nil
		s.Kubernetes.addContainer(ctx, &c, p)
	}
	c.ContainerID = run.ID
	return s.Kubernetes.Confirm(ctx, c, at)
}

// laterWriter chooses the container for a time at which the first writer has no known run. It
// returns the next writer that ran then, and that run. In doubt, it returns the first one and zero.
func (s *Sources) laterWriter(ctx context.Context, p *pod, r *VolumeRequest, at time.Time) (string, RunStart) {
	// A container that has restarted since then may have had a run that is no longer known.
	restartedSince := func(i instance) bool { return i.Restarted && !i.Started.Before(at.Truncate(time.Second)) }
	first := r.Writers[0]
	if c := p.container(first); r.ByDefault || c == nil || slices.ContainsFunc(c.Instances, restartedSince) {
		return first, RunStart{}
	}
	for _, name := range r.Writers[1:] {
		if run := s.runDuring(ctx, p, name, at, at); run.ID != "" {
			return name, run
		}
	}
	return first, RunStart{}
}
