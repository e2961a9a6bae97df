// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package answer

import (
	"context"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
)

// adviseDump says how to get the dump that a crash lacks. The advice is useful without the pod and
// its Events, so it ignores their errors.
func (r Reader) adviseDump(ctx context.Context, e *explain.Explanation, c *v1alpha1.PodCrash) {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	e.AdviseDump(explain.Pod{
		Get: sync.OnceValue(func() *corev1.Pod {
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
	})
}
