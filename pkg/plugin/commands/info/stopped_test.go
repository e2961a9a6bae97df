// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestInfoSaysWhyAPodWasEvicted(t *testing.T) {
	const why = "The node was low on resource: memory."
	for _, state := range []*corev1.ContainerStateTerminated{
		{ExitCode: 137, Reason: "ContainerStatusUnknown"}, {ExitCode: 143, Reason: "Error", FinishedAt: ago(time.Minute)}, nil,
	} {
		c := clustertest.New(t, Command)
		ended(c, 0, "").Status = corev1.PodStatus{
			Phase: corev1.PodFailed, Reason: "Evicted", Message: why + " ",
			Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, LastTransitionTime: ago(time.Minute)}},
			ContainerStatuses: []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Terminated: state}}},
		}
		c.Expect(4, []string{"Pod checkout was evicted, which is not a crash.", why}, "info", "checkout")
		for _, text := range []string{"days ago", "Possible reasons", " logs "} {
			lacks(t, c, text)
		}
		c.Dump("checkout", time.Hour, []byte("core"))
		c.Expect(0, []string{"has ended after this record", why}, "info", "checkout")
		c.Pods["checkout"].Status.Message += "\x1b[2J"
		c.Expect(0, []string{`\x1b[2J`}, "info", "checkout")
		lacks(t, c, "\x1b")
		const own = `Usage of EmptyDir volume "tmp" exceeds the limit "1Mi".`
		c.Pods["checkout"].Status.Message = own
		c.Expect(0, []string{"Pod checkout was evicted.", own, "This exit has no record."}, "info", "checkout")
	}
}

func TestInfoClaimsNoMoreThanTheStatusShows(t *testing.T) {
	c := clustertest.New(t, Command)
	ended(c, 0, "").Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: 137, Reason: "RestartingAllContainers"}
	c.Expect(4, []string{"was removed (RestartingAllContainers), but not when or how it ended."}, "info", "checkout")
	ended(c, 1, "OOMKilled").Spec.RestartPolicy = corev1.RestartPolicyNever
	c.Expect(4, []string{": exit code 1, ", "One of its processes ran out of memory at some time before."}, "info", "checkout")
	lacks(t, c, "runs once")
	ended(c, 139, "Error").Status.Reason = "DeadlineExceeded"
	c.Expect(4, []string{"stopped at its deadline", "usually follows SIGSEGV"}, "info", "checkout")
	ended(c, 0, "").Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", Message: "The node had condition: [DiskPressure]."}
	c.Expect(4, []string{"was evicted", "DiskPressure"}, "info", "checkout")
	ended(c, 143, "Error").Generation = 2
	c.Expect(4, []string{"resized or got a new image"}, "info", "checkout")
}

// killedInALoop adds a pod with a probe and a hook. Its container keeps ending with a code. The
// kubelet has sent no Event for ten minutes.
func (s *scene) killedInALoop(code int32) *corev1.Pod {
	p := s.crash(s.ready("pay"), "shutting down")
	p.Spec.Containers[0].LivenessProbe = &corev1.Probe{PeriodSeconds: 1, FailureThreshold: 3}
	p.Spec.Containers[0].Lifecycle = &corev1.Lifecycle{PostStart: &corev1.LifecycleHandler{}}
	p.Status.ContainerStatuses[0].LastTerminationState.Terminated.ExitCode = code
	return p
}

func TestLoopKeepsItsProbeOrHookWhenTheKubeletOmitsEvents(t *testing.T) {
	for reason, title := range map[string]string{"Killing": "liveness probe failed", "FailedPostStartHook": "postStart hook failed"} {
		for _, code := range []int32{0, 137} {
			s := newScene(t)
			kills := s.warn(s.killedInALoop(code), 10*time.Minute, "Container app failed liveness probe")
			kills.Reason = reason
			kills.Count = 6
			failRequests(s.Cluster, "coredump.example.io", notInstalled)
			expectOutput(s.Cluster, "info", "^statefulset/pay: "+title)
			s.Expect(1, []string{"statefulset/pay: " + title}, "info", "sts/pay")
		}
	}
}

func TestRecordNamesTheProbeAfterTheEventsHaveExpired(t *testing.T) {
	for _, code := range []int32{0, 1} {
		s := newScene(t)
		p := s.killedInALoop(code)
		s.Expect(4, []string{"statefulset/pay: exit code"}, "info", "sts/pay")
		lacks(t, s.Cluster, "use a Job")
		record := s.Exit(p.Name, time.Minute, "shutting down")
		record.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: code, Ending: v1alpha1.EndingLivenessProbe}
		crash.SetExit(record, nil)
		for _, command := range []string{"info", "info sts/pay"} {
			expectOutput(s.Cluster, command, "^statefulset/pay: liveness probe failed", "!: exit code|Another")
		}
	}
}

func TestRestartOfANodeIsNoCrash(t *testing.T) {
	const failing, nothing = `^statefulset/pay: exit code`, `\A0 of 1 workload`
	newSandbox := func(_ *scene, p *corev1.Pod) {
		ready := corev1.PodCondition{Type: corev1.PodReadyToStartContainers, LastTransitionTime: before(time.Second)}
		p.Status.Conditions = append(p.Status.Conditions, ready)
	}
	onlyEvent := func(s *scene, p *corev1.Pod) { s.warn(p, time.Second, "").Reason = "SandboxChanged" }
	for name, test := range map[string]struct {
		code, restarts int32
		reason         string
		change         func(*scene, *corev1.Pod)
		overview       string
	}{
		"power failure":                 {255, 2, "Unknown", func(*scene, *corev1.Pod) {}, nothing},
		"SIGTERM":                       {143, 2, "Error", newSandbox, nothing},
		"SIGTERM before 1.29":           {143, 2, "Error", onlyEvent, "^statefulset/pay: ended with its node"},
		"fault before the restart":      {139, 2, "Error", newSandbox, failing},
		"crash before the first status": {1, 1, "Error", newSandbox, failing},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			p := runFor(s.crash(s.ready("pay"), "listening"), time.Second, false)
			status := &p.Status.ContainerStatuses[0]
			status.RestartCount = test.restarts
			status.LastTerminationState.Terminated.ExitCode = test.code
			status.LastTerminationState.Terminated.Reason = test.reason
			test.change(s, p)
			expectOutput(s.Cluster, "info", test.overview)
			if test.overview != failing {
				s.Expect(4, []string{"Container app of pod pay-0 ended with its node", "which is not a crash"}, "info", "sts/pay")
				lacks(t, s.Cluster, "Possible reasons")
			}
		})
	}
}
