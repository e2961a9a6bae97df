// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"cmp"
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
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
	case missing && t.Crash != "":
		return fmt.Errorf("%w\n%s", err, s.RemovalHint())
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
	} else if v, expected := d.end(ctx, s, end); expected && missing {
		d.reasons(ctx, s, end, v, false)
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
	if end == nil || end.IsKnownBy(newest) || end.Completed() {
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
	} else if v, expected := d.end(ctx, s, end); expected {
		d.reasons(ctx, s, end, v, newest.Spec.Process.Exit != nil)
	}
	fmt.Fprintln(d.w)
}

const (
	// arrivalTime is the time within which a record usually arrives.
	arrivalTime = 15 * time.Second
	// captureKey is the annotation of a pod, or the label of a namespace, for opting out.
	captureKey = coredump.GroupName + "/capture"
)

// reasons writes why an end with a verdict has no record, or else the reasons that remain possible.
// exitsOn is true if a record shows that exits are recorded.
func (d describer) reasons(ctx context.Context, s *cluster.Session, r *cluster.ContainerRun, v podexit.Verdict, exitsOn bool) {
	optedOut, known := optsOut(ctx, s, r.Pod)
	switch {
	case optedOut:
		v.Why = podexit.OptedOut
	case r.DumpsCore(): // the kernel reports it in any case
		v.Why = ""
	}
	if v.Why != "" {
		d.section("This end has no record, because " + podexit.Reasons[v.Why] + ".")
		return
	}
	d.section("This end has no record. Possible reasons:")
	for _, reason := range []struct {
		possible bool
		text     string
	}{
		{d.app.Now().Sub(r.EndTime()) < arrivalTime, "The record has not arrived yet."},
		{!r.DumpsCore() && !exitsOn, "The setting capture.exits is off, so only crashes with a core dump are recorded."},
		{!known, "The pod or its namespace has opted out with " + captureKey + "."},
		{r.DumpsCore(), "The process dropped root. Its crashes then have no record, or only administrators see them."},
		{r.Pod.Generation > 1 && !r.DumpsCore(), "The kubelet stopped the container, because its pod was resized or got a new image."},
		{!exitsOn, "The node handler has not found the container runtime of its node."},
		{true, "The record is late or has been deleted, or the node handler was not running or did not capture this pod."},
	} {
		if reason.possible {
			d.lines("  - " + reason.text)
		}
	}
	d.lines("An administrator can check the installation with: helm test coredump -n coredump-system --logs")
}

// optsOut reports whether a pod or its namespace has opted out. known is false if only a node can
// tell: for other values, or if the namespace cannot be read.
func optsOut(ctx context.Context, s *cluster.Session, pod *corev1.Pod) (optedOut, known bool) {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	own := pod.Annotations[captureKey]
	var inherited string
	ns, err := s.Core.CoreV1().Namespaces().Get(ctx, pod.Namespace, metav1.GetOptions{})
	if err == nil {
		inherited = ns.Labels[captureKey]
	}
	optedOut = cmp.Or(own, inherited) == "disabled"
	return optedOut, optedOut || err == nil && own+inherited == ""
}
