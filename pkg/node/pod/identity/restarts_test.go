// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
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
