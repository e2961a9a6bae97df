// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestInfoExplainsALaterEndOfAnOldLoop(t *testing.T) {
	const missing = "This exit has no record"
	c := clustertest.New(t, Command)
	due := new(ago(-5 * time.Minute))
	c.Crash("checkout", 25*time.Minute, clustertest.Limited).Status.RepeatsDueTime = due
	ended(c, 137, "OOMKilled")
	c.Expect(0, []string{"out of memory", missing}, "info", "checkout")
	ended(c, 139, "Error")
	c.Expect(0, []string{"Later crashes can wait on their node"}, "info", "checkout")
	lacks(t, c, "warning")
	*due = ago(5 * time.Minute)
	c.Expect(0, []string{missing}, "info", "checkout")
	c.Crash("checkout", 20*time.Minute, v1alpha1.CoreStatus{State: v1alpha1.CorePending})
	c.Expect(0, nil, "info", "checkout")
	lacks(t, c, "warning")
}

// coreOf adds a crash with a core of a pod of statefulset/pay, and lets the pod crash again later.
func (s *scene) coreOf(p *corev1.Pod, age time.Duration) *v1alpha1.PodCrash {
	s.crash(p, "starting").Status.ContainerStatuses[0].LastTerminationState.Terminated.ExitCode = 139
	record := s.Crash(p.Name, age, clustertest.Pending)
	record.Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "pay"}
	return record
}

func TestCauseStaysAfterANewCoreOfAnOldLoop(t *testing.T) {
	const cause, warning = "^statefulset/pay: SIGSEGV in parse", "warning: a container has ended"
	for name, test := range map[string]struct {
		add     func(*scene, *corev1.Pod)
		repeats bool
	}{
		"same pod":            {func(s *scene, p *corev1.Pod) { s.coreOf(p, 25*time.Minute) }, true},
		"repeats are overdue": {func(s *scene, p *corev1.Pod) { s.coreOf(p, 35*time.Minute) }, false},
		"earlier pod":         {func(s *scene, p *corev1.Pod) { s.coreOf(p, 5*time.Minute).Spec.PodUID = "other" }, false},
		"other exit code": {func(s *scene, p *corev1.Pod) {
			s.coreOf(p, 5*time.Minute)
			p.Status.ContainerStatuses[0].LastTerminationState.Terminated.ExitCode = 134
		}, false},
		"newer core of another pod": {func(s *scene, p *corev1.Pod) {
			s.coreOf(p, 25*time.Minute)
			s.coreOf(s.pod("pay", 1), 5*time.Minute)
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			test.add(s, s.ready("pay"))
			expectOutput(s.Cluster, "info", map[bool]string{true: cause, false: "^statefulset/pay: exit code 13"}[test.repeats])
			if s.Expect(0, nil, "info", "sts/pay"); strings.Contains(s.Err.String(), warning) == test.repeats {
				t.Errorf("info writes %q to standard error, want a warning: %t", &s.Err, !test.repeats)
			}
		})
	}
}

func TestRecentCrashIsNotPast(t *testing.T) {
	for age, pattern := range map[time.Duration]string{18 * time.Second: "!Past crash", 3 * time.Minute: "runs now. Past crash"} {
		s := newScene(t)
		s.Exit(s.ready("pay").Name, age, "FATAL DATABASE_URL is not set")
		expectOutput(s.Cluster, "info sts/pay", pattern)
	}
}

func TestPodsThatAreReadyBetweenCrashesKeepFailing(t *testing.T) {
	for want, pods := range map[string]struct{ all, failing int }{
		"Now its pod is ready, but has failed recently.": {1, 1},
		"1 of 3 pods has failed recently.":               {3, 1}, "2 of 3 pods have failed recently.": {3, 2},
	} {
		s := newScene(t)
		all := []*corev1.Pod{s.ready("pay")}
		s.Objects["statefulsets"][0].(*appsv1.StatefulSet).Spec.Replicas = new(int32(pods.all))
		for i := 1; i < pods.all; i++ {
			all = append(all, s.pod("pay", i))
		}
		for _, p := range all[:pods.failing] {
			runFor(s.crash(p), 5*time.Second, true)
		}
		s.Exit("pay-0", time.Minute, "FATAL")
		expectOutput(s.Cluster, "info sts/pay", want)
		expectOutput(s.Cluster, "info --facts", fmt.Sprintf(`"readyPods": %d,`, pods.all-pods.failing))
	}
}

// evict adds a pod of statefulset/pay that was evicted after 30 seconds.
func (s *scene) evict(age time.Duration, message string) {
	p := runFor(s.pod("pay", len(s.Objects["pods"])), age, false)
	p.CreationTimestamp = before(age + 30*time.Second)
	p.Status.Phase = corev1.PodFailed
	p.Status.Reason = "Evicted"
	p.Status.Message = message
	p.Status.ContainerStatuses[0].State = corev1.ContainerState{
		Terminated: &corev1.ContainerStateTerminated{ExitCode: 137, Reason: "ContainerStatusUnknown"},
	}
}

func TestRepeatedEvictionsForAnOwnLimitAreAFailure(t *testing.T) {
	const own, pressure = `Usage of EmptyDir volume "tmp" exceeds the limit "1Mi".`, "The node was low on resource: memory."
	const fails, runs = `^statefulset/pay: its pods keep being evicted, for 60 seconds; 1 pod ready\n  kubelet: Usage`, `\A0 of 1`
	for name, test := range map[string]struct {
		message string
		ages    []time.Duration
		want    string
	}{
		"loop":               {own, []time.Duration{time.Hour, time.Minute, 20 * time.Second}, fails},
		"one eviction":       {own, []time.Duration{20 * time.Second}, runs},
		"one is old":         {own, []time.Duration{time.Hour, 20 * time.Second}, runs},
		"recovered":          {own, []time.Duration{4 * time.Minute, 3 * time.Minute}, runs},
		"pressure on a node": {pressure, []time.Duration{time.Minute, 20 * time.Second}, runs},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.ready("pay").CreationTimestamp = before(10 * time.Second)
			for _, age := range test.ages {
				s.evict(age, test.message)
			}
			expectOutput(s.Cluster, "info", test.want, "!restart")
			if test.want != fails {
				return
			}
			record := s.Exit("pay-3", 20*time.Second, own)
			record.Spec.Process.Exit.Ending = v1alpha1.EndingEvicted
			crash.SetExit(record, nil)
			expectOutput(s.Cluster, "info sts/pay", `\Astatefulset/pay: .*evicted for its storage limit`, "Now its pods keep being evicted.")
			s.Objects["statefulsets"][0].(*appsv1.StatefulSet).Spec.Replicas = new(int32(0))
			expectOutput(s.Cluster, "info", runs)
		})
	}
}
