// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/util/safetext"
)

// annotationDefaultContainer names the container that kubectl logs and kubectl exec choose.
const annotationDefaultContainer = "kubectl.kubernetes.io/default-container"

// VolumeRequest describes the volume that coredump.CollectVolumeAnnotation of a pod names.
type VolumeRequest struct {
	// Pod is Unconfirmed, and names no container.
	Pod Container
	// Running is true if a container of the pod runs, so that its volumes exist.
	Running bool
	collectedVolume
}

type collectedVolume struct {
	// Problem says why nothing can be collected, and what to change. If it is empty, Volume is the
	// name of an emptyDir, and Writers is not empty.
	Problem string
	Volume  string
	// Writers are the containers that mount the whole volume for writing. The default container is
	// first, and init containers are last.
	Writers []string
	// Shared is true if another container can write while the first writer runs. The run that has
	// written a file is then uncertain.
	Shared bool
}

// collectedVolumeOf returns nil for a pod without the annotation.
func collectedVolumeOf(p *corev1.Pod) *collectedVolume {
	name, ok := p.Annotations[coredump.CollectVolumeAnnotation]
	if !ok {
		return nil
	}
	problem := func(format string) *collectedVolume {
		return &collectedVolume{Problem: fmt.Sprintf(format, safetext.Quote(name, 64))}
	}
	switch i := slices.IndexFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == name }); {
	case i < 0:
		return problem("the pod has no volume %s: must be the name of an emptyDir in spec.volumes")
	case p.Spec.Volumes[i].EmptyDir == nil:
		return problem("the volume %s is no emptyDir: mount an emptyDir for the dumps, and name that volume")
	case p.Annotations[annotationMirror] != "":
		return problem("the volume %s belongs to a static pod: use another kind of pod")
	}
	v := &collectedVolume{Volume: name}
	writes := func(m corev1.VolumeMount) bool { return m.Name == name && !m.ReadOnly && m.SubPath+m.SubPathExpr == "" }
	for _, c := range slices.Concat(p.Spec.Containers, p.Spec.InitContainers) {
		switch {
		case !slices.ContainsFunc(c.VolumeMounts, writes):
		case c.Name == p.Annotations[annotationDefaultContainer]:
			v.Writers = slices.Insert(v.Writers, 0, c.Name)
		default:
			v.Writers = append(v.Writers, c.Name)
		}
	}
	if len(v.Writers) == 0 {
		return problem("no container can write directly into the volume %s: mount it without readOnly and subPath")
	}
	v.Shared = slices.ContainsFunc(Containers(&p.Spec), func(c *corev1.Container) bool {
		return c.Name != v.Writers[0] && slices.ContainsFunc(c.VolumeMounts, writes) && !podexit.RoleOf(p, c.Name).Init
	})
	return v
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
