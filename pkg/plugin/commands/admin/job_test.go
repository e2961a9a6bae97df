// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/installed"
	"example.io/coredump/pkg/util/gcresult"
)

func TestJobCopiesTheTemplateAndNeverRetries(t *testing.T) {
	f := newFixture(t, succeeds())
	template := &f.cronJob.Spec.JobTemplate.Spec
	template.BackoffLimit = new(int32(6))
	template.PodFailurePolicy = &batchv1.PodFailurePolicy{}
	template.Template.Spec.RestartPolicy = corev1.RestartPolicyOnFailure
	template.Template.Spec.Containers[1].TerminationMessagePath = "/tmp/end"
	template.Template.Spec.Containers[1].TerminationMessagePolicy = corev1.TerminationMessageFallbackToLogsOnError
	f.expect(0, "hold shop")
	f.expectJobs("--hold=shop --dry-run=false --result-file=/tmp/end")
	job := f.jobs[0]
	pod := job.Spec.Template.Spec
	for want, ok := range map[string]bool{
		"the name coredump-gc-hold-RANDOM": regexp.MustCompile(`^coredump-gc-hold-\w{5}$`).MatchString(job.Name),
		"its name in the output":           f.Err.String() == "Created job/"+job.Name+" in namespace dumps.\n",
		"the template's labels and TTL":    job.Labels["team"] == "ops" && *job.Spec.TTLSecondsAfterFinished == 86400,
		"no second pod":                    *job.Spec.BackoffLimit == 0 && job.Spec.PodFailurePolicy == nil,
		"no restart":                       pod.RestartPolicy == corev1.RestartPolicyNever,
		"an unchanged sidecar":             pod.Containers[0].Args == nil,
		"no log as its result":             pod.Containers[1].TerminationMessagePolicy == corev1.TerminationMessageReadFile,
	} {
		if !ok {
			t.Errorf("hold creates %v and prints %q, want %s", job, &f.Err, want)
		}
	}
}

func TestOnlyARealPruneHasAnOwnerAndOnlySomeRunsWait(t *testing.T) {
	for command, want := range map[string]struct{ owned, waits bool }{
		"prune --yes":                  {true, true},
		"erase --yes " + data:          {false, true},
		"restore --yes " + data:        {false, true},
		"prune --dry-run":              {},
		"erase --dry-run " + data:      {},
		"list":                         {},
		"hold shop":                    {},
		"release shop --yes":           {},
		"delete --yes " + unidentified: {},
	} {
		f := newFixture(t, succeeds())
		lists := 0
		f.others = func() []corev1.Pod {
			if len(f.jobs) > 0 {
				return nil
			}
			if lists++; lists < 3 {
				return []corev1.Pod{otherPod("hourly", time.Minute)}
			}
			pending := podOf("stuck")
			waiting("ImagePullBackOff", "")(&pending)
			return []corev1.Pod{pending}
		}
		f.expect(0, command)
		if owned := metav1.IsControlledBy(f.jobs[0], f.cronJob); owned != want.owned {
			t.Errorf("%s: the CronJob owns the Job: %t, want %t", command, owned, want.owned)
		}
		if waits := lists == 3 && strings.Count(f.Err.String(), "Waiting for job/hourly") == 1; waits != want.waits {
			t.Errorf("%s: waits and names the other Job once: %t, want %t:\n%s", command, waits, want.waits, &f.Err)
		}
	}
}

// otherPod returns the pod of a Job in which gc runs since some time.
func otherPod(job string, age time.Duration) corev1.Pod {
	pod := podOf(job)
	state(corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(clustertest.Now.Add(-age))}})(&pod)
	return pod
}

func TestHoldNamesAnEarlierRun(t *testing.T) {
	held := gcresult.Result{Message: "shop is held."}
	f := newFixture(t, exits(0, held), exits(1, held), exits(0, held), exits(0, held))
	f.others = func() []corev1.Pod {
		return []corev1.Pod{otherPod("hourly", time.Minute), otherPod("later", -time.Second)}
	}
	for range 2 {
		f.expect(1, "hold shop", "shop is held.", "can still remove this data", "\n  kubectl delete job/hourly -n dumps\n")
	}
	f.others = func() []corev1.Pod { return []corev1.Pod{otherPod("later", -time.Second)} }
	f.expect(0, "hold shop")
	f.scripts[3].states = append(f.scripts[3].states[:3:3], func(p *corev1.Pod) {
		exits(0, held).states[3](p)
		f.failures["GET pods"] = forbidden
	})
	f.expect(3, "hold shop", "shop is held.", "could still remove this data")
}

func TestExitCodes(t *testing.T) {
	result := gcresult.Result{Message: "The problem."}
	for _, test := range []struct {
		gc       *script
		exitCode int
		text     string
	}{
		{exits(1, result), 1, "The problem."},
		{exits(2, result), 1, "The problem."},
		{exits(3, result), 5, "gc exited with code 3 in job/coredump-gc-prune-"},
		{exits(4, result), 5, "The problem."},
		{exitsWith(0, ""), 0, ""},
		{exitsWith(1, ""), 1, "code 1"},
		{exitsWith(2, "", "unknown flag: --result-file"), 1, "may need an upgrade"},
		{exitsWith(128, "no such file"), 5, "no such file"},
	} {
		f := newFixture(t, test.gc)
		f.expect(test.exitCode, "prune --yes", test.text)
		f.expectJobs("--dry-run=false")
		if strings.Contains(f.Err.String(), "upgrade") && !strings.Contains(test.text, "upgrade") {
			t.Errorf("prune prints %q, want no advice to upgrade", &f.Err)
		}
	}
}

func TestLogAndMessageArePrintedOnce(t *testing.T) {
	const log = "one\ntwo\nthree\n"
	for name, test := range map[string]struct{ log, streamed, message, want string }{
		"only in the result":     {log, "", "Done.", log + "Done.\n"},
		"also in the log":        {log + "Done.\n", "", "Done.", log + "Done.\n"},
		"no message":             {log, "", "", log},
		"usage error":            {"Error: bad\nSee gc --help.\n", "", "bad", "Error: bad\nSee gc --help.\n"},
		"several lines":          {log, "", "two\nthree", log},
		"the stream ends early":  {log, "one\ntw", "", log},
		"the log was rotated":    {"three\n", log, "", log},
		"control characters":     {"\x1b[2J\ta\u202e\n", "", "\a\rb", "?[2J    a?\n??b\n"},
		"a line of 100 thousand": {strings.Repeat("x", 1e5) + "\n", "", "", strings.Repeat("x", 1e5) + "\n"},
	} {
		t.Run(name, func(t *testing.T) {
			s := exits(0, gcresult.Result{Message: test.message})
			s.log, s.streamed = test.log, test.streamed
			f := newFixture(t, s)
			f.expect(0, "list")
			f.expectOutput(test.want)
		})
	}
}

func TestQuestionFollowsTheMessageInTheLog(t *testing.T) {
	const message = "Would release shop."
	f := newFixture(t, exits(0, gcresult.Result{Message: message, Proceed: true}, "the plan", message)).answer("n")
	f.expect(1, "release shop")
	f.expectOutput("the plan\nWould release shop. Continue? [y/N] ")
}

func TestMissingLogFailsOnlyARunWithoutChanges(t *testing.T) {
	f := newFixture(t, succeeds(), succeeds())
	f.failures["GET log"] = apierrors.NewServiceUnavailable("no agent available")
	f.expect(0, "hold shop", "Done.", "warning: read the log", "no agent available")
	f.expect(5, "list", "error: read the log")
	newFixture(t, exits(0, gcresult.Result{}, "DATA")).ExpectFullDisk("list")
}

// repeated returns a state so often that the plugin looks for a reason at least twice.
func repeated(state func(*corev1.Pod)) []func(*corev1.Pod) {
	return slices.Repeat([]func(*corev1.Pod){state}, 6)
}

func TestReasonOfAWaitIsPrintedOnce(t *testing.T) {
	unscheduled := func(p *corev1.Pod) {
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: "False", Message: "0/3 nodes are available"}}
	}
	for text, state := range map[string]func(*corev1.Pod){
		"kubelet: pull access denied":        waiting("ErrImagePull", "pull access denied\x1b"),
		"scheduler: 0/3 nodes are available": unscheduled,
		"ago: exceeded quota":                nil,
	} {
		s := succeeds()
		s.states = append(repeated(state), s.states[2:]...)
		f := newFixture(t, s)
		f.failures["GET jobs"] = forbidden // the permission is optional
		f.onCreate = func() {
			f.Events = []corev1.Event{{
				InvolvedObject: corev1.ObjectReference{UID: f.jobs[0].UID}, Type: "Warning", Message: "exceeded quota",
				LastTimestamp: metav1.NewTime(clustertest.Now),
			}}
		}
		if f.expect(0, "hold shop", "\njob/coredump-gc-hold-"); strings.Count(f.Err.String(), text) != 1 {
			t.Errorf("hold prints %q, want %q once", &f.Err, text)
		}
	}
}

func TestJobEndsBeforeGC(t *testing.T) {
	evicted := func(p *corev1.Pod) {
		p.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", Message: "low on memory"}
	}
	f := newFixture(t, &script{states: repeated(evicted)})
	f.expect(5, "hold shop", "before gc finished", "kubelet: low on memory")

	f = newFixture(t, &script{states: []func(*corev1.Pod){running, nil}})
	f.failures["GET jobs"] = forbidden
	f.expect(5, "hold shop", "was deleted before gc finished")

	f = newFixture(t, &script{states: repeated(nil)})
	f.onCreate = func() { f.deleted = []string{f.jobs[0].Name} }
	f.expect(5, "hold shop", "was deleted before gc finished")

	f = newFixture(t, &script{states: repeated(nil)})
	f.onCreate = func() {
		f.jobs[0].Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobFailed, Status: "True", Message: "past its deadline"}}
	}
	f.expect(5, "hold shop", "past its deadline")
}

func TestCtrlCDeletesTheJobWithItsPod(t *testing.T) {
	for name, state := range map[string]func(*corev1.Pod){"created": nil, "waiting": waiting("ErrImagePull", ""), "running": running} {
		t.Run(name, func(t *testing.T) {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			f := newFixture(t, &script{states: []func(*corev1.Pod){state, func(p *corev1.Pod) { state(p); interrupt() }}})
			if state == nil {
				f.onCreate = interrupt
			}
			if got := f.RunIn(ctx, "prune", "--yes"); got != 130 || !strings.Contains(f.Err.String(), "Deleted job/") {
				t.Errorf("prune exits with %d, want 130 and the deleted Job:\n%s", got, &f.Err)
			}
			f.expectJobs("deleted: --dry-run=false")
		})
	}
}

func TestFailedDeletionNamesTheCommand(t *testing.T) {
	f := newFixture(t, succeeds())
	f.failures["DELETE jobs"] = forbidden
	f.expect(0, "list", "run kubectl delete job/coredump-gc-list-", " -n dumps\n")
}

func TestJobIsDeletedAfterAnUncertainCreation(t *testing.T) {
	f := newFixture(t)
	f.failures["POST jobs"] = apierrors.NewTimeoutError("etcd", 0)
	if f.expect(5, "prune --yes", "create job/"); len(f.deleted) != 1 {
		t.Errorf("prune deletes %q, want its Job", f.deleted)
	}
}

func TestMissingPermissionIsNamedBeforeAJobStarts(t *testing.T) {
	for _, permission := range []string{"create jobs", "delete jobs", "list cronjobs", "list pods", "get pods/log"} {
		f := newFixture(t)
		f.Denied[permission] = true
		f.expect(3, "hold shop", "cannot "+permission+" in namespace dumps")
	}
	f := newFixture(t)
	f.failures["GET "+installed.APIServiceName] = forbidden
	f.expect(3, "list", "get the APIService")
}

func TestIncompleteInstallation(t *testing.T) {
	f := newFixture(t)
	f.cronJob.Spec.JobTemplate.Spec.Template.Spec.Containers[1].Name = "main"
	f.expect(1, "list", "cronjob/renamed has no container with the name gc")
	f.cronJob.Labels = nil
	f.expect(1, "list", "CronJob does not exist in namespace dumps")
}
