// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestOnlyContainersOfServicesRestart(t *testing.T) {
	for policy, want := range map[corev1.RestartPolicy][]string{"Always": {"init", "app"}, "OnFailure": nil, "Never": nil} {
		p := convertPod(&corev1.Pod{Spec: corev1.PodSpec{
			RestartPolicy:       policy,
			InitContainers:      []corev1.Container{{Name: "init"}},
			Containers:          []corev1.Container{{Name: "app"}, {Name: "once", RestartPolicy: new(corev1.ContainerRestartPolicyNever)}},
			EphemeralContainers: []corev1.EphemeralContainer{{Name: "debug"}},
		}})
		var got []string
		for _, known := range p.Containers {
			c := Container{Container: known.Name}
			if c.setPod(p, ""); c.Restarts {
				got = append(got, c.Container)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with the policy %s, %q restart, want %q", policy, got, want)
		}
	}
}

func TestPodIsATaskUnlessItIsAServiceOrBelongsToAJob(t *testing.T) {
	job := []metav1.OwnerReference{{Kind: "Job", Name: "build-1", Controller: new(true)}}
	for name, test := range map[string]struct {
		policy corev1.RestartPolicy
		owners []metav1.OwnerReference
		want   bool
	}{"service": {"Always", nil, false}, "Job": {"Never", job, false}, "once": {"Never", nil, true}, "retried": {"OnFailure", nil, true}} {
		p := convertPod(&corev1.Pod{OwnerReferences: test.owners, Spec: corev1.PodSpec{
			RestartPolicy:       test.policy,
			InitContainers:      []corev1.Container{{Name: "init"}},
			Containers:          []corev1.Container{{Name: "once", RestartPolicy: new(corev1.ContainerRestartPolicyNever)}},
			EphemeralContainers: []corev1.EphemeralContainer{{Name: "debug"}},
		}})
		for _, container := range []string{"init", "once", "debug", ""} {
			c := Container{Container: container}
			if c.setPod(p, ""); c.Task != test.want {
				t.Errorf("%s: Task of the container %q is %t, want %t", name, container, c.Task, test.want)
			}
		}
	}
}
