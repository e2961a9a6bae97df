// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import "time"

// settleTime is the time after the start of a container in which its readiness is not reliable.
// A healthy container was once reported as no longer ready after a second, probably because the
// kubelet overwrote the first success of the probe with an older status.
const settleTime = 5 * time.Second

// ContainerState describes the newest run of a container.
type ContainerState struct {
	// ID is the ID of the running container without a scheme, or "" if it does not run.
	ID string
	// StoppedBeingReady is true if the container was ready since its start, but is not ready now.
	// It is false while its pod is being deleted, and for settleTime after the start.
	StoppedBeingReady bool
	// Unprobed is true if the container has no readiness probe. It is then ready while it runs.
	Unprobed bool
}

// ContainerState returns the state of a container of a pod on this node, as the kubelet has
// reported it. ok is false if the pod has no such container.
func (k *Kubernetes) ContainerState(podUID, name string) (s ContainerState, ok bool) {
	p := k.cache.byUID(podUID)
	if p == nil {
		return s, false
	}
	c := p.container(name)
	if c == nil {
		return s, false
	}
	s.Unprobed = c.Unprobed
	if s.ID = c.runningID(); s.ID == "" {
		return s, true
	}
	latest := c.Instances[0]
	// If not all containers are ready since a time after the start of this one, they all were ready
	// before.
	wasReady := p.Unready.After(latest.Started)
	settled := time.Since(latest.Started).Abs() >= settleTime
	s.StoppedBeingReady = wasReady && !c.Ready && settled && !p.Terminating
	return s, true
}
