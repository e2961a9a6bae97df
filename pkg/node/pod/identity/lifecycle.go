// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import "time"

// Lifecycle describes the runs of the containers of this node. It is safe for concurrent use.
type Lifecycle struct {
	*CRI
	// Kubernetes is nil without Kubernetes.
	Kubernetes *Kubernetes
}

// End is what the Kubernetes API shows about the end of a run. It is zero for an unknown pod.
type End struct {
	// Requested is like Container.Terminating.
	Requested bool
	// Deleting is true if the deletion of the pod has begun, perhaps after the end.
	Deleting bool
	// Reported is true if the status of the pod shows that the run has ended.
	Reported bool
	// Grace is the termination grace period of the pod.
	Grace time.Duration
}

// End describes a run that has ended at a time. It sends no request.
func (l Lifecycle) End(r Run, finished time.Time) End {
	p, c := l.find(r)
	if c == nil {
		return End{}
	}
	return End{
		Requested: p.stopsAt(r.ContainerID, finished),
		Reported:  p.containerByID(r.ContainerID) != "" && c.runningID() != r.ContainerID,
		Deleting:  p.Terminating,
		Grace:     p.Grace,
	}
}

// find returns the pod and the container of a run. The container is nil if either is unknown.
func (l Lifecycle) find(r Run) (*pod, *container) {
	if l.Kubernetes == nil {
		return nil, nil
	}
	p := l.Kubernetes.cache.byCgroup(r.ID, Container{Namespace: r.Namespace, Pod: r.Pod})
	if p == nil {
		return nil, nil
	}
	return p, p.container(r.Name)
}
