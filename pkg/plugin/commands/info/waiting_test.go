// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/plugin/clustertest"
)

// job adds a Job of cronjob/export. It has ended after a minute, unless outcome is empty.
func (s *scene) job(age time.Duration, outcome batchv1.JobConditionType) {
	job := &batchv1.Job{ObjectMeta: clustertest.Meta(fmt.Sprint("export-", before(age).Unix()/60), age)}
	job.OwnerReferences = clustertest.OwnedBy("CronJob", "export")
	if outcome != "" {
		job.Status.Conditions = []batchv1.JobCondition{{Type: outcome, Status: corev1.ConditionTrue, LastTransitionTime: before(age - time.Minute)}}
	}
	s.add("jobs", job)
}

func TestCronJobFailsUntilAJobSucceeds(t *testing.T) {
	const fails = "^cronjob/export: failed"
	s := newScene(t)
	cron := &batchv1.CronJob{ObjectMeta: s.meta("export")}
	s.add("cronjobs", cron)
	s.job(30*time.Hour, batchv1.JobFailed)
	expectOutput(s.Cluster, "info", fails)
	s.job(time.Hour, batchv1.JobFailed)
	s.job(time.Second, "")
	expectOutput(s.Cluster, "info", fails, `\A1 of 1 `)
	cron.Status.LastSuccessfulTime = new(before(time.Minute))
	expectOutput(s.Cluster, "info", "!"+fails)
	s.Denied["cronjobs"] = true
	expectOutput(s.Cluster, "info", fails, "Could not read: CronJobs")
	s.job(2*time.Minute, batchv1.JobComplete)
	expectOutput(s.Cluster, "info", "!"+fails)
}

// unscheduled adds a workload with a pod that has had no node for some time.
func (s *scene) unscheduled(d time.Duration) *corev1.Pod {
	p := s.ready("pay")
	p.CreationTimestamp = before(d)
	p.Spec.NodeName = ""
	p.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{
		{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/3 nodes are available"},
	}}
	return p
}

func TestPodWithoutANodeWaits(t *testing.T) {
	s := newScene(t)
	p := s.unscheduled(time.Minute)
	expectOutput(s.Cluster, "info", `\A0 of 1`, "pay waits for a node; scheduler: 0/3 nodes")
	p.CreationTimestamp = before(time.Hour)
	expectOutput(s.Cluster, "info", "^statefulset/pay: cannot be scheduled")
	p.Spec.SchedulingGates = []corev1.PodSchedulingGate{{Name: "queue"}}
	expectOutput(s.Cluster, "info", `\A0 of 1`)
	s.Expect(4, []string{"waits for its scheduling gate queue"}, "info", "pay")
}

func TestUnboundClaimIsNamedWithItsEvent(t *testing.T) {
	s := newScene(t)
	source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}
	s.unscheduled(time.Hour).Spec.Volumes = []corev1.Volume{{VolumeSource: source}}
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: s.meta("data")}
	s.add("persistentvolumeclaims", claim)
	e := s.warn(claim, time.Minute, "no storage class is set")
	e.Type = corev1.EventTypeNormal
	expectOutput(s.Cluster, "info", "Its claim data is not bound.*no storage class is set")
	e.Reason = "WaitForPodScheduled"
	expectOutput(s.Cluster, "info", "!claim")
}

func TestBareExitCodeHasTheNewestWarningOfItsSidecar(t *testing.T) {
	s := newScene(t)
	p := s.crash(s.ready("pay"), "bye")
	p.Spec.Containers[0].Name = "main"
	p.Spec.InitContainers = []corev1.Container{{Name: "app", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}}
	p.Status.InitContainerStatuses = p.Status.ContainerStatuses
	p.Status.ContainerStatuses = nil
	warn := func(age time.Duration, container, message string) *corev1.Event {
		e := s.warn(p, age, message)
		e.InvolvedObject.FieldPath = "spec.initContainers{" + container + "}"
		return e
	}
	warn(time.Hour, "app", "older")
	warn(20*time.Minute, "app", "PostStartHook failed")
	warn(time.Second, "app", "restarting").Reason = "BackOff"
	warn(time.Second, "app", "crashed").ReportingController = "coredump.example.io/nodehandler"
	warn(time.Second, "other", "unrelated")
	const quoted = "Event, 20 minutes ago: PostStartHook failed"
	expectOutput(s.Cluster, "info", `pay: exit code 1 \(sidecar app\)`, quoted)
	s.Expect(4, []string{"Its sidecar app fails.", quoted}, "info", "pay")
}

func TestReadinessProbeIsNoEvidenceForAnExit(t *testing.T) {
	for _, message := range []string{
		"Readiness probe failed: connection refused",
		"Readiness probe errored and resulted in unknown state: rpc error",
		"(combined from similar events): Readiness probe errored: rpc error",
	} {
		s := newScene(t)
		p := s.crash(s.ready("pay"), "bye")
		s.warn(p, time.Second, message).InvolvedObject.FieldPath = "spec.containers{app}"
		expectOutput(s.Cluster, "info", "pay: exit code 1", "!Readiness")
		s.Expect(4, []string{"exit code 1"}, "info", "pay")
		lacks(t, s.Cluster, "Readiness")
		s.warn(p, time.Minute, "PostStartHook failed").InvolvedObject.FieldPath = "spec.containers{app}"
		expectOutput(s.Cluster, "info", "ago: PostStartHook failed")
	}
}

func TestPodThatLoopsBesideAReadyOneIsCounted(t *testing.T) {
	s := newScene(t)
	s.ready("pay")
	s.Exit(s.crash(s.pod("pay", 1), "FATAL bad").Name, time.Minute, "FATAL bad")
	expectOutput(s.Cluster, "info sts/pay", "Now 1 pod fails, and 1 other pod is ready")
}
