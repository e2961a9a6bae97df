// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/installed"
)

// operation is one run of gc.
type operation struct {
	// verb is the command, for the name of the Job.
	verb string
	// args and code must have valid values; see format. code is for --confirm, and can be empty.
	args   []string
	code   string
	dryRun bool
	// readOnly is true if even a real run changes nothing.
	readOnly bool
	// exclusive lets a real run wait while another gc runs.
	exclusive bool
	// owned makes the CronJob the owner of a real run, so that its success ends the alert.
	owned bool
}

func (op operation) changesData() bool { return !op.dryRun && !op.readOnly }

// runner runs Jobs from gc's CronJob. Its session has their namespace.
type runner struct {
	*cluster.Session
	cronJob *batchv1.CronJob
}

// newRunner finds the CronJob. It fails if the user lacks a permission, so that no Job starts that
// the user cannot follow or stop.
func newRunner(ctx context.Context, s *cluster.Session) (*runner, error) {
	namespace, _, err := installed.Find(ctx, s)
	if err != nil {
		return nil, err
	}
	if err := s.RequirePermissions(ctx, namespace, cluster.JobPermissions...); err != nil {
		return nil, err
	}
	all, err := s.Objects(namespace).CronJobs(ctx)
	if err != nil {
		return nil, fmt.Errorf("list CronJobs: %w", err)
	}
	if all = installed.OfProgram(all, installed.GC); len(all) == 0 {
		return nil, fmt.Errorf("gc's CronJob does not exist in namespace %s; repeat the installation", namespace)
	}
	return &runner{s.In(namespace), all[0]}, nil
}

// runAndReport runs an operation, prints its outcome, and returns the error of the command.
func (r *runner) runAndReport(ctx context.Context, op operation) error {
	o, err := r.run(ctx, op)
	if err != nil {
		return err
	}
	return o.report(r.App)
}

// run creates a Job, and copies its log until gc exits. It returns an error if it does not see that
// exit. It then deletes the Job, so that it cannot run later. It also deletes a Job that changes no
// data.
func (r *runner) run(ctx context.Context, op operation) (o *outcome, err error) {
	job, err := r.newJob(op)
	if err != nil {
		return nil, err
	}
	if op.exclusive && op.changesData() {
		if err := r.awaitOthers(ctx); err != nil {
			return nil, err
		}
	}
	created, err := r.create(ctx, job)
	if apierrors.IsForbidden(err) || apierrors.IsAlreadyExists(err) { // after other errors, it can exist
		return nil, err
	}
	if err == nil {
		fmt.Fprintf(r.App.ErrOut, "Created job/%s in namespace %s.\n", job.Name, r.Namespace)
		o, err = r.follow(ctx, created, op)
	}
	switch {
	case err != nil && r.delete(ctx, job.Name):
		fmt.Fprintf(r.App.ErrOut, "Deleted job/%s with its pod.\n", job.Name)
	case err == nil && !op.changesData():
		r.delete(ctx, job.Name)
	}
	return o, err
}

// newJob returns the CronJob's template with the arguments of an operation, and without retries.
func (r *runner) newJob(op operation) (*batchv1.Job, error) {
	template := r.cronJob.Spec.JobTemplate.DeepCopy()
	job := &batchv1.Job{
		Namespace: r.Namespace, Name: installed.GC + "-" + op.verb + "-" + rand.String(5),
		Labels: template.Labels, Annotations: template.Annotations, Spec: template.Spec,
	}
	if op.owned && op.changesData() {
		owner := metav1.NewControllerRef(r.cronJob, batchv1.SchemeGroupVersion.WithKind("CronJob"))
		owner.BlockOwnerDeletion = nil // it can require a further permission
		job.OwnerReferences = []metav1.OwnerReference{*owner}
	}
	job.Spec.BackoffLimit = new(int32(0))
	job.Spec.PodFailurePolicy = nil
	pod := &job.Spec.Template.Spec
	pod.RestartPolicy = corev1.RestartPolicyNever
	i := slices.IndexFunc(pod.Containers, func(c corev1.Container) bool { return c.Name == installed.GCContainer })
	if i < 0 {
		return nil, fmt.Errorf("cronjob/%s has no container with the name %s", r.cronJob.Name, installed.GCContainer)
	}
	c := &pod.Containers[i]
	c.TerminationMessagePolicy = corev1.TerminationMessageReadFile // a log must not look like a result
	c.Args = slices.Concat(c.Args, op.args, []string{
		"--dry-run=" + strconv.FormatBool(op.dryRun),
		"--result-file=" + cmp.Or(c.TerminationMessagePath, corev1.TerminationMessagePathDefault),
	})
	if op.code != "" {
		c.Args = append(c.Args, "--confirm="+op.code)
	}
	return job, nil
}

// create creates a Job. Ctrl-C does not cancel a request that has begun, because the deletion could
// then overtake it.
func (r *runner) create(ctx context.Context, job *batchv1.Job) (*batchv1.Job, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.DetailTimeout)
	defer cancel()
	created, err := r.Core.BatchV1().Jobs(r.Namespace).Create(ctx, job, metav1.CreateOptions{})
	if err != nil {
		return nil, fmt.Errorf("create job/%s: %w", job.Name, err)
	}
	return created, nil
}

// delete deletes a Job with its pod, even after Ctrl-C, and reports whether it has done so. It
// prints a failure, which the error of an interrupted command would not show.
func (r *runner) delete(ctx context.Context, name string) (deleted bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.DetailTimeout)
	defer cancel()
	withPod := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}
	err := r.Core.BatchV1().Jobs(r.Namespace).Delete(ctx, name, withPod)
	if err != nil && !apierrors.IsNotFound(err) {
		fmt.Fprintf(r.App.ErrOut, "warning: delete job/%s: %s\nTo delete it, run kubectl delete job/%[1]s %[3]s\n",
			name, cli.Message(err), r.App.Scope(r.Namespace))
	}
	return err == nil
}
