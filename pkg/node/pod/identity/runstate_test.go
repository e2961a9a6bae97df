// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
)

// The run of the container app lasts from second 10 to 60.5.
func TestStateOfTheRunOfAFile(t *testing.T) {
	runtime := newRuntime(t)
	runtime.add("first", "team", "web-0", "pod-1", "app")
	runtime.containers["first"].CreatedAt = at(10).UnixNano()
	runtime.containers["first"].FinishedAt = epoch.Add(60_500 * time.Millisecond).UnixNano()
	cri := runtime.client(t)

	var waiting corev1.ContainerState
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: at(10)}}
	ended := func(from, to int) corev1.ContainerState {
		return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ContainerID: "containerd://a", StartedAt: at(from), FinishedAt: at(to)}}
	}
	mounts := []corev1.VolumeMount{{Name: "dumps", MountPath: "/dumps"}}
	other := corev1.Container{Name: "other", VolumeMounts: mounts}
	alone := func(*corev1.Pod) {}
	second := func(p *corev1.Pod) { p.Spec.Containers = append(p.Spec.Containers, other) }
	unrelated := func(p *corev1.Pod) { p.Spec.Containers = append(p.Spec.Containers, corev1.Container{Name: other.Name}) }
	first := func(p *corev1.Pod) { p.Spec.InitContainers = []corev1.Container{other} }
	debug := func(p *corev1.Pod) {
		p.Spec.EphemeralContainers = []corev1.EphemeralContainer{{EphemeralContainerCommon: corev1.EphemeralContainerCommon(other)}}
	}
	job := func(p *corev1.Pod) { second(p); p.Spec.RestartPolicy = corev1.RestartPolicyNever }
	failed := func(p *corev1.Pod) { first(p); p.Status.Phase = corev1.PodFailed }
	for name, test := range map[string]struct {
		change       func(*corev1.Pod)
		app, other   corev1.ContainerState
		cri          *CRI
		milliseconds time.Duration
		want         RunState
	}{
		"running":                  {alone, running, waiting, nil, 30_000, RunContinues},
		"late status":              {alone, running, waiting, cri, 60_400, RunEndedAlone},
		"runtime is not connected": {alone, ended(10, 60), waiting, NewCRI(nil), 60_400, RunEndedAlone},
		"no runs":                  {alone, waiting, waiting, nil, 30_000, RunUnknown},
		"before the run":           {alone, running, waiting, cri, 9_000, RunUnknown},
		"after the run":            {alone, running, waiting, cri, 60_600, RunUnknown},
		"other runs":               {second, running, running, cri, 30_000, RunEnded},
		"other has yet to start":   {job, running, waiting, cri, 30_000, RunEnded},
		"other restarts":           {second, running, ended(6, 8), cri, 30_000, RunEnded},
		"other has ended":          {job, running, ended(6, 8), cri, 30_000, RunEndedAlone},
		"other cannot write":       {unrelated, running, running, cri, 30_000, RunEndedAlone},
		"ephemeral container":      {debug, running, running, cri, 30_000, RunEnded},
		"after an init container":  {first, running, ended(6, 8), cri, 30_000, RunEndedAlone},
		"of an init container":     {first, waiting, ended(6, 8), nil, 7_000, RunEnded},
		"in a failed pod":          {failed, waiting, ended(6, 8), nil, 7_000, RunEndedAlone},
	} {
		p := newPod("pod-1", at(5))
		p.Annotations = map[string]string{coredump.CollectVolumeAnnotation: "dumps"}
		p.Spec.RestartPolicy = corev1.RestartPolicyAlways
		p.Spec.Volumes = []corev1.Volume{{Name: "dumps", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
		p.Spec.Containers = []corev1.Container{{Name: "app", VolumeMounts: mounts}}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", State: test.app}, {Name: other.Name, State: test.other}}
		test.change(p)
		s := newCluster(t, ns("ns-1", at(0)), p).sources(test.cri)
		requests, _ := s.VolumeRequests()
		if got := s.VolumeRunStates(t.Context(), &requests[0])(epoch.Add(test.milliseconds * time.Millisecond)); got != test.want {
			t.Errorf("%s: the RunState is %d, want %d", name, got, test.want)
		}
		if got := requests[0].Finished; got != (p.Status.Phase == corev1.PodFailed) {
			t.Errorf("%s: Finished is %t, want true only for the failed pod", name, got)
		}
	}
}

func TestOnlyAKnownExitCodeIsAFailure(t *testing.T) {
	for _, test := range []struct {
		code   int32
		reason string
		want   bool
	}{{0, "Completed", false}, {1, "Error", true}, {137, "OOMKilled", true}, {255, "Unknown", false}, {137, "ContainerStatusUnknown", false}} {
		runtime := newRuntime(t)
		runtime.add("first", "team", "web-0", "pod-1", "app")
		status := runtime.containers["first"]
		status.CreatedAt = at(10).UnixNano()
		status.FinishedAt = at(60).UnixNano()
		status.ExitCode = test.code
		status.Reason = test.reason
		p := newPod("pod-1", at(5))
		p.Annotations = map[string]string{coredump.CollectVolumeAnnotation: "dumps"}
		p.Spec.Volumes = []corev1.Volume{{Name: "dumps", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
		p.Spec.Containers = []corev1.Container{{Name: "app", VolumeMounts: []corev1.VolumeMount{{Name: "dumps", MountPath: "/dumps"}}}}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			ContainerID: "containerd://first", StartedAt: at(10), FinishedAt: at(59), ExitCode: test.code, Reason: test.reason,
		}}}}
		for source, cri := range map[string]*CRI{"runtime": runtime.client(t), "status": nil} {
			s := newCluster(t, ns("ns-1", at(0)), p).sources(cri)
			requests, _ := s.VolumeRequests()
			run := s.VolumeRun(t.Context(), &requests[0], at(30).Time)
			got := s.VolumeRunEnds(t.Context(), &requests[0])[run.ID]
			if got.Failed != test.want || got.Pending || !got.Time.Equal(at(60).Time) {
				t.Errorf("%s in the %s has the end %+v, want second 60 and Failed = %t", test.reason, source, got, test.want)
			}
		}
	}
}
