// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package podrequest serves what running pods request with annotations. SnapshotRequests takes
// their snapshots, and CopyRequests saves for corepipe which of them want copies of their dumps.
package podrequest

import (
	"cmp"
	"context"
	"errors"
	"maps"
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
)

// ErrNoSnapshots is the error of SnapshotRequests.Take that is not retried.
var ErrNoSnapshots = errors.New("no snapshots")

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
	// States contains the last known state of each request, by the pod's UID. It keeps requests
	// from being repeated in a new spool. It must not be nil.
	States map[string]snapshotrequest.State

	// tried contains the time of the first attempt to begin the current request of a pod.
	tried map[string]time.Time
	// began contains the pods with a snapshot within snapshotPause. Unlike their state in the
	// spool, it remains if the annotation is removed.
	began map[string]time.Time
}

// Run handles the requests until ctx ends.
func (r *SnapshotRequests) Run(ctx context.Context) {
	r.tried = map[string]time.Time{}
	r.began = map[string]time.Time{}
	wait.UntilWithContext(ctx, r.handleAll, snapshotInterval)
}

// handleAll handles the requests of all pods, and forgets those that were withdrawn.
func (r *SnapshotRequests) handleAll(ctx context.Context) {
	if !r.Pods.HasSynced() {
		return
	}
	maps.DeleteFunc(r.began, func(_ string, t time.Time) bool { return time.Since(t) >= snapshotPause })
	requested := map[string]bool{}
	for _, pod := range r.Pods.PodsWithAnnotation(coredump.SnapshotAnnotation) {
		requested[pod.PodUID] = true
		if err := r.handle(ctx, pod); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "Failed to handle the request for a snapshot; will retry", "namespace", pod.Namespace, "pod", pod.Pod)
		}
	}
	maps.DeleteFunc(r.tried, func(uid string, _ time.Time) bool { return !requested[uid] })
	maps.DeleteFunc(r.States, func(uid string, _ snapshotrequest.State) bool { return !requested[uid] })
	// Without the state, the same request can be made again.
	if err := snapshotrequest.Prune(r.Spool, func(uid string) bool { return requested[uid] }); err != nil {
		klog.FromContext(ctx).V(2).Info("Failed to remove the states of earlier snapshots", "err", err)
	}
}

// handle begins the snapshot that a pod requests, or reports how it has ended.
func (r *SnapshotRequests) handle(ctx context.Context, pod identity.Container) error {
	value := snapshotrequest.Key(pod.Annotations[coredump.SnapshotAnnotation])
	state := r.load(ctx, pod)
	request, _ := coredump.ParseSnapshotRequest(value) // begin returns the error
	container, _ := r.Pods.ContainerState(pod.PodUID, request.Container)
	nextRun := r.EachRun && container.ID != state.ContainerID
	refused := state.Value == value && state.Problem == errOptedOut.Error() // the opt-out can end
	mayRepeat := nextRun || refused
	again := mayRepeat && IsStanding(value) && container.StoppedBeingReady
	if state.Value == value && state.Reported && !again {
		return nil
	}
	if state.Value != value || state.Reported {
		if time.Since(cmp.Or(state.Began, r.began[pod.PodUID])).Abs() < snapshotPause {
			return nil
		}
		began, err := r.begin(ctx, pod, value)
		if began {
			r.load(ctx, pod)
		}
		if began || err == nil {
			return err
		}
		state = snapshotrequest.State{Value: value, ContainerID: container.ID, Began: time.Now(), Ended: true, Problem: err.Error()}
		state.Reported = refused && errors.Is(err, errOptedOut)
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
	r.States[pod.PodUID] = state
	return state.Save(r.Spool, pod.PodUID)
}

// load returns the state of a pod's request from the spool, or else from r.States.
func (r *SnapshotRequests) load(ctx context.Context, pod identity.Container) snapshotrequest.State {
	state, err := snapshotrequest.Load(r.Spool, pod.PodUID)
	if known, ok := r.States[pod.PodUID]; ok && state == (snapshotrequest.State{}) {
		_ = known.Save(r.Spool, pod.PodUID) // the next call tries again
		return known
	}
	if err != nil { // damaged by a power failure
		klog.FromContext(ctx).Error(err, "Failed to load the state of a snapshot; a request may be repeated",
			"namespace", pod.Namespace, "pod", pod.Pod)
	}
	if state != (snapshotrequest.State{}) {
		r.States[pod.PodUID] = state
	}
	return state
}

// IsStanding reports whether the value of an annotation is CONTAINER,unready without a word.
func IsStanding(value string) bool {
	request, err := coredump.ParseSnapshotRequest(value)
	return err == nil && request.WhenUnready && request.Word == ""
}
