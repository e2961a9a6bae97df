// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/snapshotrequest"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish/reporting"
	"example.io/coredump/pkg/node/spool"
)

const (
	// snapshotInterval is the interval in which the annotations of the pods are read.
	snapshotInterval = time.Second
	// snapshotPause is the minimum time between snapshots of a pod, because each has a record.
	snapshotPause = 10 * time.Second
	// beginTimeout is the time after which a snapshot fails if corepipe does not take it. After an
	// update, the node handler needs some seconds to install corepipe.
	beginTimeout = 30 * time.Second
)

// ErrFileMode is the error of SnapshotRequests.Take that is not retried.
var ErrFileMode = errors.New("the node handler runs in mode file, which has no snapshots")

// SnapshotRequests takes the snapshots that pods request with an annotation.
type SnapshotRequests struct {
	Pods  *identity.Kubernetes
	Spool *spool.Spool
	// Admitter knows the pods that have opted out.
	Admitter *admission.Admitter
	// Take begins a snapshot, and returns when its state is in the spool.
	Take     func(context.Context, *capture.Snapshot) error
	Reporter *reporting.Reporter
	// Timeout is the maximum duration of a snapshot. After that, corepipe has ended.
	Timeout time.Duration
	// EachRun repeats standing requests in each run of their container, and reports requests that
	// wait for a readiness probe that does not exist.
	EachRun bool

	// tried contains the time of the first attempt to begin the current request of a pod.
	tried map[string]time.Time
}

// Run handles the requests until ctx ends.
func (r *SnapshotRequests) Run(ctx context.Context) {
	r.tried = map[string]time.Time{}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if !r.Pods.HasSynced() {
			return
		}
		requested := map[string]bool{}
		for _, pod := range r.Pods.PodsWithAnnotation(coredump.SnapshotAnnotation) {
			requested[pod.PodUID] = true
			if err := r.handle(ctx, pod); err != nil && ctx.Err() == nil {
				klog.FromContext(ctx).Error(err, "Failed to handle the request for a snapshot; will retry", "namespace", pod.Namespace, "pod", pod.Pod)
			}
		}
		// Without the state, the same request can be made again.
		if err := snapshotrequest.Prune(r.Spool, func(uid string) bool { return requested[uid] }); err != nil {
			klog.FromContext(ctx).V(2).Info("Failed to remove the states of earlier snapshots", "err", err)
		}
	}, snapshotInterval)
}

// handle begins the snapshot that a pod requests, or reports how it has ended.
func (r *SnapshotRequests) handle(ctx context.Context, pod identity.Container) error {
	value := snapshotrequest.Key(pod.Annotations[coredump.SnapshotAnnotation])
	state, err := snapshotrequest.Load(r.Spool, pod.PodUID)
	if err != nil { // damaged by a power failure
		klog.FromContext(ctx).Error(err, "Failed to load the state of a snapshot; a request may be repeated", "namespace", pod.Namespace, "pod", pod.Pod)
	}
	request, _ := coredump.ParseSnapshotRequest(value) // begin returns the error
	container, _ := r.Pods.ContainerState(pod.PodUID, request.Container)
	again := r.EachRun && isStanding(value) && container.StoppedBeingReady && container.ID != state.ContainerID
	if state.Value == value && state.Reported && !again {
		return nil
	}
	if state.Value != value || state.Reported {
		if time.Since(state.Began).Abs() < snapshotPause {
			return nil
		}
		began, err := r.begin(ctx, pod, value)
		if began || err == nil {
			return err
		}
		state = snapshotrequest.State{Value: value, ContainerID: container.ID, Began: time.Now(), Ended: true, Problem: err.Error()}
	}
	if !state.Ended {
		if time.Since(state.Began).Abs() < r.Timeout {
			return nil
		}
		state.Ended = true
		state.Problem = "it was interrupted; its stack traces may have been recorded before"
	}
	if state.Problem != "" && !state.Reported {
		r.Reporter.SnapshotFailed(ctx, pod, value, state.Problem)
	}
	state.Reported = true
	delete(r.tried, pod.PodUID)
	return state.Save(r.Spool, pod.PodUID)
}

// isStanding reports whether the value of an annotation is CONTAINER,unready without a word.
func isStanding(value string) bool {
	request, err := coredump.ParseSnapshotRequest(value)
	return err == nil && request.WhenUnready && request.Word == ""
}

// begin begins the snapshot, unless it must wait. It returns an error if there will be none.
func (r *SnapshotRequests) begin(ctx context.Context, pod identity.Container, value string) (began bool, err error) {
	request, err := coredump.ParseSnapshotRequest(value)
	if err != nil {
		return false, err
	}
	r.Reporter.InvalidSettings(ctx, pod, r.Admitter.Unreported(pod.AdmissionPod()))
	exact, err := r.exact(pod, request)
	if err != nil {
		return false, err
	}
	container, exists := r.Pods.ContainerState(pod.PodUID, request.Container)
	switch {
	case !exists:
		return false, fmt.Errorf("the pod has no container %s", request.Container)
	case !r.Admitter.CaptureEnabled(pod.AdmissionPod()):
		return false, errors.New(spool.ReasonOptedOut.Text())
	case request.WhenUnready && container.Unprobed && r.EachRun:
		return false, fmt.Errorf(`container %s has no readiness probe, which ",unready" needs; `+
			"add one that fails before the liveness probe", request.Container)
	case request.WhenUnready && !container.StoppedBeingReady:
		return false, nil
	case container.ID == "":
		return false, fmt.Errorf("container %s is not running", request.Container)
	}
	err = r.Take(ctx, &capture.Snapshot{PodUID: pod.PodUID, Value: value, ContainerID: container.ID, Exact: exact})
	if err == nil {
		state, loadErr := snapshotrequest.Load(r.Spool, pod.PodUID)
		if loadErr == nil && state.Value == value && !state.Reported {
			return true, nil
		}
		err = errors.New("the node did not begin it: too many snapshots are taken at the same time, or corepipe is being updated")
	}
	if errors.Is(err, ErrFileMode) {
		return false, err
	}
	if r.tried[pod.PodUID].IsZero() {
		r.tried[pod.PodUID] = time.Now()
	}
	if time.Since(r.tried[pod.PodUID]) < beginTimeout || ctx.Err() != nil {
		return false, nil // try again
	}
	delete(r.tried, pod.PodUID)
	return false, err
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
		return false, fmt.Errorf("the value %.80q of %s is invalid: it must be that of %s; set both to a new value",
			value, coredump.SnapshotExactAnnotation, coredump.SnapshotAnnotation)
	}
	exact := value == pod.Annotations[coredump.SnapshotAnnotation]
	if exact && request.WhenUnready {
		return false, fmt.Errorf(`%s is not allowed with ",unready", because the liveness probe could fail during the pause; `+
			"set %s to a new value", coredump.SnapshotExactAnnotation, coredump.SnapshotAnnotation)
	}
	return exact, nil
}
