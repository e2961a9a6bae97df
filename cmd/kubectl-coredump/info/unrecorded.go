// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

// installation is the last line in a cluster without the coredump API.
const installation = "With coredump installed, this explanation would outlive the pod, " +
	"and you would get crash counts, memory charts and core dumps."

// withoutRecord explains a target from its pods, after err has ended the search for its record. The
// result has the exit code of err.
func (o *options) withoutRecord(
	ctx context.Context, s *cluster.Session, t cluster.Target, args []string, err error,
) error {
	code := cli.ExitCode(ctx, err)
	missing := code == cli.ExitNotFound
	switch {
	case missing && t.OnlyDumps:
		return fmt.Errorf("%w\nWith --facts or without --output, info also shows crashes that have no core dump", err)
	case missing:
		err = fmt.Errorf("%w%s", err, cli.Enclose("\n", removed(s, t), ""))
	}
	if t.OnlyDumps || t.Crash != "" || code == cli.ExitUsage {
		return err
	}
	runs := s.Runs(ctx, o.filter, args...)
	if len(runs) == 0 {
		return err
	}
	d := describer{s.App.Out, s.App}
	if o.output.Facts { // programs parse the standard output
		d.w = s.App.ErrOut
	}
	d.waiting(runs)
	if end := cluster.LastEnd(runs); end == nil {
		d.running(ctx, s, runs)
	} else if d.end(ctx, s, end) && missing {
		d.reasons(end)
	}
	fmt.Fprintln(d.w)
	s.App.PrintError(ctx, err)
	if cli.APIMissing(err) {
		d.lines(installation)
	}
	return cli.Exit(code)
}

// warnOfLaterEnd explains the last end of a container of a target, if it follows the newest record.
// The lines depend on nothing that is hidden from the user, so they do not reveal the records of
// privileged processes.
func warnOfLaterEnd(
	ctx context.Context, s *cluster.Session, t cluster.Target, args []string, newest *v1alpha1.PodCrash,
) {
	now := s.App.Now()
	repeatsSoon := !newest.Spec.Process.Snapshot && newest.Status.RepeatsDueTime == nil && newest.RepeatsDue().After(now)
	if t.Crash != "" || repeatsSoon {
		return
	}
	end := cluster.LastEnd(s.Runs(ctx, t.Filter, args...))
	if end == nil || end.IsKnownBy(newest) || completed(end) {
		return
	}
	// A crash that keeps its core does not say whether it is part of an old crash loop.
	recentCore := newest.RepeatDelay() == 0 && now.Sub(newest.LastTime()) < 30*time.Minute
	waits := recentCore || crashgroup.RepeatsWait(newest.Status.RepeatsDueTime, now)
	d := describer{s.App.ErrOut, s.App}
	d.lines("warning: a container has ended after this record")
	if waits && end.EndsLike(newest) {
		d.lines(d.ended(end),
			"If this end repeats the crash, it can wait on the node for up to 30 minutes before it is counted.")
	} else if d.end(ctx, s, end) {
		d.reasons(end)
	}
	fmt.Fprintln(d.w)
}

// completed reports whether a container has ended with 0, and will not start again.
func completed(r *cluster.ContainerRun) bool {
	final := r.Pod.Spec.RestartPolicy != corev1.RestartPolicyAlways || r.Pod.DeletionTimestamp != nil
	return final && r.Terminated.ExitCode == 0 && r.Stop() == ""
}

// reasons writes the reasons for which an end can lack a record.
func (d describer) reasons(r *cluster.ContainerRun) {
	reasons := []string{"The pod or its namespace has opted out with coredump.example.io/capture."}
	if !r.DumpsCore() {
		reasons = slices.Insert(reasons, 0,
			"The setting capture.exits is off, so only crashes with a core dump are recorded.")
	}
	switch {
	case r.DumpsCore():
		reasons = append(reasons,
			"The process dropped root. Its crashes then have no record, or only administrators see them.")
	case r.Terminated.Reason == crash.OOMKilled:
	case r.Terminated.ExitCode == 0:
		reasons = append(reasons, "Exit code 0 is only a crash after a failed probe, or if it repeats soon after each start.")
	case r.Pod.Spec.RestartPolicy != corev1.RestartPolicyAlways && !podexit.RoleOf(r.Pod, r.Container).MustSucceed:
		reasons = append(reasons, "The exit code is the result of a pod that runs once, and its log has no fatal trace.")
	case r.Pod.DeletionTimestamp != nil || r.Pod.Generation != 1: // it is 0 before Kubernetes 1.33
		reasons = append(reasons,
			"The kubelet stopped the container, because its pod was deleted, resized or got a new image.")
	}
	d.section("This end has no record. Possible reasons:")
	reasons = append(reasons, "The record has not arrived yet, has been deleted, or the node handler was not running.")
	for _, reason := range reasons {
		d.lines("  - " + reason)
	}
}
