// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"reflect"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

// copyRequestsInterval is the interval in which the saved requests for copies are compared with the
// pods of the node.
const copyRequestsInterval = time.Second

// CopyRequests saves in the spool which pods request copies of their dumps. corepipe needs the file
// while this program is not running.
type CopyRequests struct {
	Limits   podcopy.Limits
	Pods     *identity.Kubernetes
	Admitter *admission.Admitter
	Spool    *spool.Spool
}

// Run updates the file until ctx ends.
func (r CopyRequests) Run(ctx context.Context) {
	var saved podcopy.Requests
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if !r.Pods.HasSynced() {
			return
		}
		now := r.current()
		if reflect.DeepEqual(now, saved) {
			return
		}
		if err := now.Save(r.Spool); err != nil {
			klog.FromContext(ctx).Error(err, "Failed to save which pods request copies of their dumps; "+
				"they may get none while the node handler is not running")
		}
		saved = now // retries only after the next change
	}, copyRequestsInterval)
}

// current returns the requests of all pods of this node that have not opted out.
func (r CopyRequests) current() podcopy.Requests {
	requests := podcopy.Requests{MaxSize: r.Limits.MaxSize, FreePercent: r.Limits.FreePercent, Pods: map[string]podcopy.Request{}}
	for _, pod := range r.Pods.PodsWithAnnotation(podcopy.Annotation) {
		if r.Admitter.CaptureEnabled(pod.AdmissionPod()) {
			requests.Pods[pod.PodUID] = podcopy.NewRequest(pod.Pod, pod.Annotations[podcopy.Annotation])
		}
	}
	return requests
}
