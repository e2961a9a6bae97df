// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/snapshotrequest"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

// beginTimeout is the time after which a snapshot fails if it cannot begin. After an update, the
// node handler needs some seconds to install corepipe.
const beginTimeout = 30 * time.Second

// settingsTimeout limits the wait for the settings of a pod before its snapshot.
const settingsTimeout = time.Second

// errOptedOut is the reason for no snapshot after an opt-out. Its text must not change, because the
// node saves it in snapshotrequest.State.Problem, and compares it later.
var errOptedOut = errors.New(spool.ReasonOptedOut.Text())

// errUnconfirmed is the reason for no snapshot while kube-apiserver is unavailable.
var errUnconfirmed = errors.New("the node cannot check whether the namespace has opted out, because kube-apiserver does not respond")

// begin begins the snapshot, unless it must wait. It returns an error if there will be none.
func (r *SnapshotRequests) begin(ctx context.Context, pod identity.Container, value string) (began bool, err error) {
	request, err := coredump.ParseSnapshotRequest(value)
	if err != nil {
		return false, err
	}
	// The Events must describe the settings that decide, and confirm can change those.
	defer func() { r.Reporter.InvalidSettings(ctx, pod, r.Admitter.Unreported(pod.AdmissionPod())) }()
	exact, err := r.exact(pod, request)
	if err != nil {
		return false, err
	}
	container, exists := r.Pods.ContainerState(pod.PodUID, request.Container)
	if !exists {
		return false, fmt.Errorf("the pod has no container %s", request.Container)
	}
	due := !request.WhenUnready || container.StoppedBeingReady
	if due || !r.Admitter.CaptureEnabled(pod.AdmissionPod()) {
		if pod, err = r.confirm(ctx, pod); err != nil && request.WhenUnready {
			return false, nil
		} else if err != nil {
			return false, r.retry(ctx, pod, errUnconfirmed)
		}
	}
	switch {
	case !r.Admitter.CaptureEnabled(pod.AdmissionPod()):
		return false, errOptedOut
	case request.WhenUnready && container.Unprobed && r.EachRun:
		return false, fmt.Errorf(`container %s has no readiness probe, which ",unready" needs; `+
			"add one that fails before the liveness probe", request.Container)
	case !due:
		delete(r.tried, pod.PodUID)
		return false, nil
	case container.ID == "":
		return false, fmt.Errorf("container %s is not running", request.Container)
	}
	err = r.take(ctx, &capture.Snapshot{
		Namespace: pod.Namespace, PodUID: pod.PodUID, Value: value, ContainerID: container.ID, Exact: exact,
	})
	if err == nil || errors.Is(err, ErrNoSnapshots) {
		return err == nil, err
	}
	if request.WhenUnready && errors.Is(err, snapshotrequest.ErrBusy) {
		return false, nil // replicas often hang together
	}
	return false, r.retry(ctx, pod, err)
}

// confirm returns the pod with its settings since the first attempt for its request. A slow
// response is available to a later attempt.
func (r *SnapshotRequests) confirm(ctx context.Context, pod identity.Container) (identity.Container, error) {
	if r.tried[pod.PodUID].IsZero() {
		r.tried[pod.PodUID] = time.Now()
	}
	ctx, cancel := context.WithTimeout(identity.WithoutCrash(ctx), settingsTimeout)
	defer cancel()
	return r.Pods.Confirm(ctx, pod, r.tried[pod.PodUID])
}

// retry returns nil if the request of a pod gets another attempt, and otherwise err.
func (r *SnapshotRequests) retry(ctx context.Context, pod identity.Container, err error) error {
	if time.Since(r.tried[pod.PodUID]) < beginTimeout || ctx.Err() != nil {
		return nil
	}
	return err
}

// take returns nil if the snapshot has begun.
func (r *SnapshotRequests) take(ctx context.Context, s *capture.Snapshot) error {
	if err := snapshotrequest.CheckSlot(r.Spool, s); err != nil {
		return err
	}
	if err := r.Take(ctx, s); err != nil {
		return err
	}
	if state, err := snapshotrequest.Load(r.Spool, s.PodUID); err != nil || state.Value != s.Value || state.Reported {
		return errors.New("the node did not begin it: the node is overloaded, or corepipe is being updated")
	}
	delete(r.tried, s.PodUID)
	r.began[s.PodUID] = time.Now()
	return nil
}

// exact reports whether a request is for an exact core. The annotation of an earlier request has no
// effect. One that cannot belong to any request of the pod, such as "true", is an error.
func (r *SnapshotRequests) exact(pod identity.Container, request coredump.SnapshotRequest) (bool, error) {
	value, annotated := pod.Annotations[coredump.SnapshotExactAnnotation]
	if !annotated {
		return false, nil
	}
	container, _, _ := strings.Cut(value, ",")
	if _, exists := r.Pods.ContainerState(pod.PodUID, container); !exists && container != request.Container {
		return false, fmt.Errorf("the value %.80q of %s is invalid: it must equal the value of %s; set both to a new value",
			value, coredump.SnapshotExactAnnotation, coredump.SnapshotAnnotation)
	}
	exact := value == pod.Annotations[coredump.SnapshotAnnotation]
	if exact && request.WhenUnready {
		return false, fmt.Errorf(`%s is not allowed with ",unready", because the liveness probe could fail during the pause; `+
			"set %s to a new value", coredump.SnapshotExactAnnotation, coredump.SnapshotAnnotation)
	}
	return exact, nil
}
