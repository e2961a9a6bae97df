// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
)

// init runs from second 10 to 20, worker from 30 to 90, and app from 40 to 60.
func TestFileBelongsToTheFirstWriterThatRan(t *testing.T) {
	ran := func(name string, from, to int) corev1.ContainerStatus {
		end := &corev1.ContainerStateTerminated{ContainerID: "containerd://" + name, StartedAt: at(from), FinishedAt: at(to)}
		return corev1.ContainerStatus{Name: name, State: corev1.ContainerState{Terminated: end}}
	}
	app := ran("app", 40, 60)
	restarted := app
	restarted.RestartCount = 2
	for name, test := range map[string]struct {
		app                      corev1.ContainerStatus
		second                   int
		defaultContainer         string
		wantContainer, wantRunID string
	}{
		"app never ran":      {corev1.ContainerStatus{Name: "app"}, 15, "", "init", "init"},
		"app started later":  {app, 15, "", "init", "init"},
		"two containers ran": {app, 50, "", "app", "app"},
		"app had ended":      {restarted, 70, "", "worker", "worker"},
		"no container ran":   {app, 25, "", "app", ""},
		"forgotten run":      {restarted, 35, "", "app", ""},
		"default container":  {app, 15, "app", "app", ""},
	} {
		p := newPod("pod-1", at(5))
		p.Annotations = map[string]string{coredump.CollectVolumeAnnotation: "dumps", annotationDefaultContainer: test.defaultContainer}
		mounts := []corev1.VolumeMount{{Name: "dumps"}}
		p.Spec.Volumes = []corev1.Volume{{Name: "dumps", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
		p.Spec.InitContainers = []corev1.Container{{Name: "init", Image: "init", VolumeMounts: mounts}}
		p.Spec.Containers = []corev1.Container{{Name: "app", Image: "app", VolumeMounts: mounts}, {Name: "worker", Image: "worker", VolumeMounts: mounts}}
		p.Status.InitContainerStatuses = []corev1.ContainerStatus{ran("init", 10, 20)}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{test.app, ran("worker", 30, 90)}
		s := newCluster(t, ns("ns-1", at(0)), p).sources(nil)
		requests, _ := s.VolumeRequests()
		written := at(test.second).Time
		run := s.VolumeRun(t.Context(), &requests[0], written)
		got, err := s.VolumeWriter(t.Context(), &requests[0], run, written)
		if err != nil || got.Container != test.wantContainer || got.Image != test.wantContainer || withoutScheme(got.ContainerID) != test.wantRunID {
			t.Errorf("%s: VolumeWriter() = %+v, %v; want container and image %s with the run %q", name, got, err, test.wantContainer, test.wantRunID)
		}
		if test.wantContainer != "app" && run.ID != "" {
			t.Errorf("%s: VolumeRun() = %q, want no run, because a run makes the dump removable", name, run.ID)
		}
	}
}
