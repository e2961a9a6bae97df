// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/clustertest"
)

// lostJob is a Job that failed an hour ago. Only a record is left of its pod.
type lostJob struct {
	*scene
	job     *batchv1.Job
	failure *batchv1.JobCondition
	record  *v1alpha1.PodCrash
}

func newLostJob(t *testing.T, name string) lostJob {
	s := newScene(t)
	job := &batchv1.Job{ObjectMeta: clustertest.Meta(name, 2*time.Hour)}
	job.Status.Conditions = []batchv1.JobCondition{{
		Type: batchv1.JobFailed, Status: corev1.ConditionTrue, LastTransitionTime: before(time.Hour),
		Reason: batchv1.JobReasonBackoffLimitExceeded, Message: "message of the controller",
	}}
	s.add("jobs", job)
	record := s.Exit(name+"-x7k2p", time.Hour+5*time.Second, "FATAL the ledger is off by one")
	record.Spec.Owner = &v1alpha1.OwnerReference{Kind: "Job", Name: name, UID: string(job.UID)}
	return lostJob{s, job, &job.Status.Conditions[0], record}
}

func TestRecordExplainsAFailedJobWithoutItsPod(t *testing.T) {
	for workload, name := range map[string]string{"job/export": "export", "cronjob/export": "export-29000000"} {
		j := newLostJob(t, name)
		if workload == "cronjob/export" {
			j.job.OwnerReferences = clustertest.OwnedBy("CronJob", "export")
			j.add("cronjobs", &batchv1.CronJob{ObjectMeta: j.meta("export")})
			j.scene.job(time.Second, "") // the next one runs
		}
		expectOutput(j.Cluster, "info", "^"+workload+": exit code 3\n  log: FATAL the ledger", "!controller|Could not")
		expectOutput(j.Cluster, "info "+workload, `\A`+workload+": exit code 3", "!controller|Earlier|Could not")
	}
}

func TestFailedJobKeepsItsMessageUnlessItsRecordFits(t *testing.T) {
	const failed = "^job/export: failed, for .*\n  controller: message of the controller"
	for name, change := range map[string]func(lostJob){
		"deadline":               func(j lostJob) { j.failure.Reason = batchv1.JobReasonDeadlineExceeded },
		"preempted last attempt": func(j lostJob) { j.failure.LastTransitionTime = before(58 * time.Minute) },
		"reused name":            func(j lostJob) { j.job.UID = "second" },
	} {
		t.Run(name, func(t *testing.T) {
			j := newLostJob(t, "export")
			change(j)
			expectOutput(j.Cluster, "info", failed, "!exit code")
			expectOutput(j.Cluster, "info job/export", failed, "^Newest crash: exit code 3")
		})
	}
	j := newLostJob(t, "export")
	failRequests(j.Cluster, "podcrashes", unavailable)
	expectOutput(j.Cluster, "info", failed, "^Could not read: the records")
	j = newLostJob(t, "export")
	j.Crashes = nil
	expectOutput(j.Cluster, "info", failed, "!Could not")
	failRequests(j.Cluster, "coredump.example.io", notInstalled)
	expectOutput(j.Cluster, "info", failed, "!Could not")
}

func TestJobThatRestartsItsContainerFailsAfterTheBackOff(t *testing.T) {
	const explained, failed = "^job/export: exit code 3", "^job/export: failed"
	for _, test := range []struct {
		policy corev1.RestartPolicy
		delay  time.Duration
		want   string
	}{
		{corev1.RestartPolicyOnFailure, 160 * time.Second, explained},
		{corev1.RestartPolicyOnFailure, 6 * time.Minute, explained},
		{corev1.RestartPolicyOnFailure, 8 * time.Minute, failed},
		{corev1.RestartPolicyNever, 160 * time.Second, failed},
	} {
		t.Run(string(test.policy)+" "+test.delay.String(), func(t *testing.T) {
			j := newLostJob(t, "export")
			j.job.Spec.Template.Spec.RestartPolicy = test.policy
			j.failure.LastTransitionTime = before(time.Hour - test.delay)
			expectOutput(j.Cluster, "info", test.want)
		})
	}
}

func TestKillAtTheDeadlineOfAJobIsNotAnEarlierCrash(t *testing.T) {
	j := newLostJob(t, "backup")
	j.failure.Reason = batchv1.JobReasonDeadlineExceeded
	j.record.Spec.ContainerName = "proxy"
	j.record.Spec.Process.Exit.Ending = v1alpha1.EndingDeadline
	crash.SetExit(j.record, nil)
	expectOutput(j.Cluster, "info job/backup", `\Ajob/backup: failed`, "^Newest crash: deadline exceeded", "^End of the log of container proxy$")
}

func TestEvictionThatHasFailedAJobIsNotAnEarlierCrash(t *testing.T) {
	j := newLostJob(t, "export")
	j.record.Spec.Process.Exit.Ending = v1alpha1.EndingEvicted
	crash.SetExit(j.record, nil)
	p := runFor(j.pod("export", 0), time.Hour, false)
	p.Name = j.record.Spec.PodName
	p.OwnerReferences = clustertest.OwnedBy("Job", "export")
	p.Status.Phase = corev1.PodFailed
	p.Status.Reason = "Evicted"
	p.Status.ContainerStatuses = nil
	for _, name := range []string{"job/export", p.Name} {
		expectOutput(j.Cluster, "info "+name, "^Newest crash: evicted for its storage limit")
	}
}
