// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/words"
)

// selectPod returns the name of the pod that the user has named, or of the best running pod of the
// target.
func (o *options) selectPod(ctx context.Context, s *cluster.Session, t cluster.Target) (string, error) {
	if t.Pod != "" && t.Labels == "" {
		return t.Pod, nil
	}
	pods, err := s.Pods(ctx, t)
	if err != nil {
		return "", err
	}
	pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool { return p.Status.Phase != corev1.PodRunning })
	if len(pods) == 0 {
		return "", cli.NotFoundf("no running pod in namespace %s matches %s", s.Namespace, &t)
	}
	best := slices.MinFunc(pods, func(a, b corev1.Pod) int {
		return cmp.Or(cmp.Compare(o.rank(&a), o.rank(&b)), strings.Compare(a.Name, b.Name))
	})
	fmt.Fprintf(s.App.ErrOut, "found %s, and selected %s\n", words.Count(len(pods), "running pod"), cli.Line(best.Name))
	return best.Name, nil
}

// rank returns the lowest number for the pods that suit the request best. A container that hangs is
// usually not ready, but --when-unready needs one that still is.
func (o *options) rank(pod *corev1.Pod) int {
	container, _ := selectContainer(pod, o.container) // the request reports the error
	status := containerStatus(pod, container)
	switch {
	case status.State.Running == nil || pod.DeletionTimestamp != nil:
		return 2
	case status.Ready != o.whenUnready:
		return 1
	}
	return 0
}

// containerStatus returns the status of a container or sidecar, which is empty if there is none.
func containerStatus(pod *corev1.Pod, name string) corev1.ContainerStatus {
	for _, c := range slices.Concat(pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses) {
		if c.Name == name {
			return c
		}
	}
	return corev1.ContainerStatus{}
}
