// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/installed"
	"example.io/coredump/pkg/plugin/triage"
)

// jobLabel names the Job of a pod. Kubernetes 1.25 lacks batchv1.JobNameLabel.
const jobLabel = "job-name"

// follower is the state of the wait for one Job.
type follower struct {
	*runner
	job *batchv1.Job
	// pod is the last state of the Job's pod, or nil before it exists.
	pod *corev1.Pod
	log logCopy
	// explaining limits the requests for Events, and printed contains the known reasons.
	explaining rate.Sometimes
	printed    map[string]bool
}

// follow copies the log of a Job until gc's container exits, because a sidecar can keep the Job
// alive. It returns an error if the Job ends in another way.
func (r *runner) follow(ctx context.Context, job *batchv1.Job, op operation) (*outcome, error) {
	f := &follower{
		runner: r, job: job, log: logCopy{Session: r.Session},
		explaining: rate.Sometimes{Interval: r.App.PollInterval}, printed: map[string]bool{},
	}
	if err := r.poll(ctx, f.check); err != nil {
		return nil, fmt.Errorf("wait for job/%s: %w", job.Name, err)
	}
	if f.pod == nil || installed.GCState(f.pod).Terminated == nil {
		_, why := f.explain(ctx)
		return nil, cli.Errorf(cli.ExitIncomplete, "job/%s has failed or was deleted before gc finished%s",
			job.Name, cli.Enclose("\n", why, ""))
	}
	o := newOutcome(job.Name, op, installed.GCState(f.pod).Terminated)
	o.unprinted, o.logErr = f.log.finish(ctx, f.pod.Name, o.Message)
	return o, nil
}

// poll is cli.App.Poll with a short interval. A watch would need a further permission.
func (r *runner) poll(ctx context.Context, done func(context.Context) (bool, error)) error {
	return r.App.Poll(ctx, min(r.App.PollInterval, 500*time.Millisecond), done)
}

// check reports whether the wait is over. It can block while gc runs.
func (f *follower) check(ctx context.Context) (over bool, _ error) {
	pods, err := f.pods(ctx, jobLabel, f.job.Name)
	if err != nil {
		return false, err
	}
	if len(pods) == 0 {
		if ended := f.refreshJob(ctx); ended || f.pod != nil {
			f.pod = nil
			return true, nil
		}
		f.explainWait(ctx)
		return false, nil
	}
	f.pod = &pods[0]
	switch state := installed.GCState(f.pod); {
	case state.Terminated != nil, f.pod.Status.Phase == corev1.PodFailed:
		return true, nil
	case state.Running != nil:
		f.log.stream(ctx, f.pod.Name)
	default:
		f.explainWait(ctx)
	}
	return false, nil
}

// pods returns the pods with a label.
func (r *runner) pods(ctx context.Context, label, value string) ([]corev1.Pod, error) {
	list, err := r.Core.CoreV1().Pods(r.Namespace).List(ctx, metav1.ListOptions{LabelSelector: label + "=" + value})
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	return list.Items, nil
}

// refreshJob reads the Job again, and reports whether it has failed or is gone. It ignores other
// errors, because the permission is optional.
func (f *follower) refreshJob(ctx context.Context) (ended bool) {
	job, err := f.Core.BatchV1().Jobs(f.Namespace).Get(ctx, f.job.Name, metav1.GetOptions{})
	if err != nil {
		return apierrors.IsNotFound(err)
	}
	f.job = job
	return slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == batchv1.JobFailed && c.Status == corev1.ConditionTrue
	})
}

// explainWait prints each reason why gc cannot start once.
func (f *follower) explainWait(ctx context.Context) {
	f.explaining.Do(func() {
		if reason, text := f.explain(ctx); text != "" && !f.printed[reason] {
			f.printed[reason] = true
			fmt.Fprintln(f.App.ErrOut, text)
		}
	})
}

// explain returns the state of the Job as status prints it, or no text if nothing is wrong. Unlike
// the text, the reason contains no times.
func (f *follower) explain(ctx context.Context) (reason, text string) {
	var pods []*corev1.Pod
	if f.pod != nil {
		pods = append(pods, f.pod)
	}
	p := triage.Assess(f.job, pods, f.Now())
	if p.Explain(ctx, f.Session); p.Status != triage.Failing && len(p.Quotes) == 0 {
		return "", ""
	}
	p.Workload = "job/" + f.job.Name
	return p.Reason, cli.Lines(strings.TrimSpace(strings.Join(p.Describe(f.Now()), "\n")))
}
