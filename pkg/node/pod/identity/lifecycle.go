// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash/podexit"
)

// maxEventBytes limits the Events of a pod, of which tenants can create any number.
const maxEventBytes = 1 << 20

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
	// Undisturbed is true if it has shown that while nothing stopped the pod. A later deletion,
	// which follows at once for some Jobs, does not change it.
	Undisturbed bool
	Role        podexit.Role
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
		Requested:   p.stopsAt(r.ContainerID, finished),
		Reported:    p.containerByID(r.ContainerID) != "" && c.runningID() != r.ContainerID,
		Undisturbed: c.Undisturbed == r.ContainerID && c.Replaced != r.ContainerID,
		Role:        c.Role,
		Deleting:    p.Terminating,
		Grace:       p.Grace,
	}
}

// Events requests the Events of the pod of a run, which needs the verb list for events. Call it
// only if End knows the pod.
func (l Lifecycle) Events(ctx context.Context, r Run) ([]corev1.Event, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var list corev1.EventList
	body, err := l.Kubernetes.client.RESTClient().Get().Namespace(r.Namespace).Resource("events").
		Param("fieldSelector", podexit.EventSelector(r.PodUID)).SetHeader("Accept", "application/json").Stream(ctx)
	if err == nil {
		defer body.Close()
		err = json.NewDecoder(io.LimitReader(body, maxEventBytes)).Decode(&list)
	}
	if err != nil {
		return nil, fmt.Errorf("list the Events of pod %s/%s: %w", r.Namespace, r.Pod, err)
	}
	return list.Items, nil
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
