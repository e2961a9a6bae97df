// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestCronJobSaysThatALaterJobHasSucceeded(t *testing.T) {
	ago := func(seconds int) *metav1.Time {
		return &metav1.Time{Time: clustertest.Now.Add(-time.Duration(seconds) * time.Second)}
	}
	status := func(scheduled, succeeded int) batchv1.CronJobStatus {
		return batchv1.CronJobStatus{LastScheduleTime: ago(scheduled), LastSuccessfulTime: ago(succeeded)}
	}
	succeeded := func(owner string, age time.Duration) []*batchv1.Job {
		job := &batchv1.Job{ObjectMeta: clustertest.Meta(owner+"-29000002", age)}
		job.OwnerReferences = clustertest.OwnedBy("CronJob", owner)
		job.Status.CompletionTime = ago(10)
		job.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobComplete, Status: corev1.ConditionTrue}}
		return []*batchv1.Job{job}
	}
	for name, test := range map[string]struct { // the crash was 60 seconds ago
		others []*batchv1.Job
		status batchv1.CronJobStatus
		want   bool
	}{
		"no repair":        {},
		"later Job":        {others: succeeded("nightly", 30*time.Second), want: true},
		"earlier Job":      {others: succeeded("nightly", time.Hour)},
		"other CronJob":    {others: succeeded("weekly", 30*time.Second)},
		"deleted Job":      {status: status(30, 10), want: true},
		"later Job runs":   {status: status(30, 900)},
		"only earlier Job": {status: status(120, 10)},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			job := failedJob(c, "nightly-29000001")
			job.OwnerReferences = clustertest.OwnedBy("CronJob", "nightly")
			c.Apps["jobs"] = append(test.others, job)
			cron := &batchv1.CronJob{ObjectMeta: clustertest.Meta("nightly", time.Hour), Status: test.status}
			c.Apps["cronjobs"] = []*batchv1.CronJob{cron}
			c.Expect(0, nil, "info", "cronjob/nightly")
			for _, text := range []string{"cronjob/nightly succeeds now. Past crash: ", "A later Job has succeeded."} {
				if strings.Contains(c.Out.String(), text) != test.want {
					t.Errorf("info prints\n%swant %q: %t", &c.Out, text, test.want)
				}
			}
		})
	}
}
