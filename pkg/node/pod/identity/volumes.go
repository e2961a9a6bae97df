// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"time"
)

// VolumeRequest describes what the annotations collect-volume and collect-files of a pod request.
type VolumeRequest struct {
	// Pod is Unconfirmed, and names no container.
	Pod Container
	// Running is true if a container of the pod runs, so that its volumes exist.
	Running bool
	collectedVolume
}

// VolumeRequests returns the requests of the pods of this node that are not deleted. listed is
// false while the API server has not listed the pods, so that requests can be missing.
func (s *Sources) VolumeRequests() (requests []VolumeRequest, listed bool) {
	if s.Kubernetes == nil {
		return nil, true
	}
	listed = s.Kubernetes.HasSynced()
	for _, p := range s.Kubernetes.cache.list() {
		if p.collected != nil && p.Deleted.IsZero() {
			r := VolumeRequest{Pod: Container{Verified: true, Unconfirmed: true}, Running: p.isRunning(), collectedVolume: *p.collected}
			r.Pod.setPod(p, "")
			requests = append(requests, r)
		}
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

// VolumeWriter returns the first writer of a valid request, with its settings at a time or later,
// but without a run. It returns ErrUnavailable if the API server does not respond.
func (s *Sources) VolumeWriter(ctx context.Context, r *VolumeRequest, at time.Time) (Container, error) {
	c := r.Pod
	c.Container = r.Writers[0]
	if p := s.Kubernetes.cache.byUID(c.PodUID); p != nil {
		c.Sources = nil
		s.Kubernetes.addContainer(ctx, &c, p)
	}
	return s.Kubernetes.Confirm(ctx, c, at)
}
