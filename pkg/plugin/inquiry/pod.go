// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package inquiry

import (
	"context"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
)

// Pod returns explain.Evidence.Pod for a crash. The advice is useful without the pod and its
// Events, so it ignores their errors.
func (r Reader) Pod(ctx context.Context, c *v1alpha1.PodCrash) *explain.Pod {
	return &explain.Pod{
		Get: sync.OnceValue(func() *corev1.Pod {
			ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
			defer cancel()
			pod, err := r.Core.CoreV1().Pods(c.Namespace).Get(ctx, c.Spec.PodName, metav1.GetOptions{})
			if err != nil || string(pod.UID) != c.Spec.PodUID {
				return nil
			}
			return pod
		}),
		Events: func() []corev1.Event {
			events, _ := r.PodEvents(ctx, c.Namespace, c.Spec.PodUID)
			return events
		},
		ClusterFlags: r.ClusterFlags,
	}
}
