// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package inquiry

import (
	"context"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/explain"
)

// Pod returns explain.Evidence.Pod for a crash. The advice is useful without the pod and its
// Events, so it ignores their errors.
func (r Reader) Pod(ctx context.Context, c *v1alpha1.PodCrash) *explain.Pod {
	return &explain.Pod{
		Get: sync.OnceValue(func() *corev1.Pod { return r.CrashedPod(ctx, c) }),
		Events: func() []corev1.Event {
			events, _ := r.PodEvents(ctx, c.Namespace, c.Spec.PodUID)
			return events
		},
		ClusterFlags: r.ClusterFlags,
	}
}
