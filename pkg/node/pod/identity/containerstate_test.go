// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"cmp"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestContainerStoppedBeingReady(t *testing.T) {
	const id = "3f1c"
	for name, tc := range map[string]struct {
		ready      bool
		unready    metav1.Time // zero if all containers are ready
		started    metav1.Time // zero for at(10)
		terminates bool
		want       bool
	}{
		"never ready":                 {unready: at(1)},
		"ready":                       {ready: true},
		"no longer ready":             {unready: at(60), want: true},
		"another one is not ready":    {ready: true, unready: at(60)},
		"ready before it restarted":   {unready: at(9)},
		"no longer ready, as deleted": {unready: at(60), terminates: true},
		"just started":                {started: metav1.Now(), unready: metav1.NewTime(time.Now().Add(time.Second))},
	} {
		t.Run(name, func(t *testing.T) {
			pod := newPod("u1", at(0))
			pod.Spec.Containers = []corev1.Container{{Name: "app"}, {Name: "waiting"}}
			pod.Status = corev1.PodStatus{
				ContainerStatuses: []corev1.ContainerStatus{{
					Name: "app", ContainerID: "containerd://" + id, Ready: tc.ready,
					State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: cmp.Or(tc.started, at(10))}},
				}},
				Conditions: []corev1.PodCondition{{Type: corev1.ContainersReady, Status: corev1.ConditionTrue}},
			}
			if !tc.unready.IsZero() {
				pod.Status.Conditions[0] = corev1.PodCondition{Type: corev1.ContainersReady, Status: corev1.ConditionFalse, LastTransitionTime: tc.unready}
			}
			if tc.terminates {
				pod.DeletionTimestamp = &metav1.Time{Time: epoch}
				pod.Finalizers = []string{"example.com/x"}
			}
			c := newCluster(t, pod)
			if s, ok := c.ContainerState("u1", "app"); !ok || s.ID != id || s.StoppedBeingReady != tc.want {
				t.Errorf("%+v, %t, want StoppedBeingReady=%t", s, ok, tc.want)
			}
			if s, ok := c.ContainerState("u1", "waiting"); !ok || s.ID != "" {
				t.Errorf("a container that has not started: %+v, %t", s, ok)
			}
			if _, ok := c.ContainerState("u1", "other"); ok {
				t.Error("a container that does not exist has a state")
			}
		})
	}
}
