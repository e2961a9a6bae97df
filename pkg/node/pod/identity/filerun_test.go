// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// The first run lasts from second 10 to 60.5, and the second one begins at 60.8.
func TestFileGetsOnlyTheRunInWhichItWasFinished(t *testing.T) {
	moment := func(milliseconds time.Duration) time.Time { return epoch.Add(milliseconds * time.Millisecond) }
	runtime := newRuntime(t)
	runtime.add("first", "team", "web-0", "pod-1", "app")
	runtime.containers["first"].CreatedAt = moment(10_000).UnixNano()
	runtime.containers["first"].FinishedAt = moment(60_500).UnixNano()
	runtime.add("second", "team", "web-0", "pod-1", "app")
	runtime.containers["second"].CreatedAt = moment(60_800).UnixNano()
	runtime.containers["second"].Metadata.Attempt = 1
	runtime.add("sidecar", "team", "web-0", "pod-1", "proxy")
	runtime.add("neighbor", "team", "web-1", "pod-2", "app")
	cri := runtime.client(t)

	ended := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ContainerID: "containerd://first", StartedAt: at(10), FinishedAt: at(60)}}
	running := func(since int) corev1.ContainerState {
		return corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: at(since)}}
	}
	current := corev1.ContainerStatus{ContainerID: "containerd://second", RestartCount: 1, State: running(60), LastTerminationState: ended}
	late := corev1.ContainerStatus{ContainerID: "containerd://first", LastTerminationState: ended}
	veryLate := corev1.ContainerStatus{ContainerID: "containerd://first", State: running(10)}
	for name, test := range map[string]struct {
		status   corev1.ContainerStatus
		cri      *CRI
		finished time.Duration
		want     string
	}{
		"first run":                     {current, nil, 30_000, "containerd://first"},
		"second run":                    {current, nil, 70_000, "containerd://second, restarted"},
		"second of both runs":           {current, nil, 60_400, ""},
		"last second of a run":          {late, nil, 60_400, "containerd://first"},
		"late status":                   {late, nil, 70_000, ""},
		"runtime is not connected":      {late, NewCRI(nil), 30_000, "containerd://first"},
		"runtime, late status":          {late, cri, 70_000, "containerd://second, restarted"},
		"runtime, status shows a run":   {veryLate, cri, 70_000, "containerd://second, restarted"},
		"runtime, second of both runs":  {current, cri, 60_400, "containerd://first"},
		"runtime, between the two runs": {veryLate, cri, 60_600, ""},
		"before all runs":               {current, cri, 9_000, ""},
	} {
		p := newPod("pod-1", at(5))
		test.status.Name = "app"
		p.Status.ContainerStatuses = []corev1.ContainerStatus{test.status}
		s := newCluster(t, ns("ns-1", at(0)), p).sources(test.cri)
		request := &VolumeRequest{Pod: Container{PodUID: "pod-1"}, Writers: []string{"app"}}
		run := s.VolumeRun(t.Context(), request, moment(test.finished))
		got := run.ID
		if run.Restarted {
			got += ", restarted"
		}
		if got != test.want {
			t.Errorf("%s: the run of a file in a volume is %q, want %q", name, got, test.want)
		}
		if test.finished%1000 != 0 { // the time of a core file has whole seconds
			continue
		}
		d := crash(at(int(test.finished / 1000)))
		if _, err := s.Identify(t.Context(), d); err != nil || d.Spec.ContainerID != run.ID {
			t.Errorf("%s: the run of a core file is %q (%v), want %q", name, d.Spec.ContainerID, err, run.ID)
		}
	}
}
