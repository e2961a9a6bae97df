// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"context"
	"fmt"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/facts"
	"example.io/coredump/pkg/plugin/inquiry"
)

// installation is the last line in a cluster without the coredump API.
const installation = "With coredump installed, this explanation would outlive the pod, " +
	"and you would get crash counts, memory charts and core dumps."

// withoutRecord explains a target from its pods, after err has ended the search for its record. The
// result has the exit code of err.
func (o *options) withoutRecord(
	ctx context.Context, s *cluster.Session, t cluster.Target, args []string, p present, err error,
) error {
	runs, err := reader(s).Unrecorded(ctx, t, o.filter, args, err)
	if len(runs) == 0 && !p.fails() {
		return err
	}
	d := describer{s.App.Out, s.App}
	if o.output.Facts { // programs parse the standard output
		d.w = s.App.ErrOut
		if err := o.output.Print(s.App.Out, facts.OfRuns(runs, s.App.Scope(s.Namespace)).WithState(p.state)); err != nil {
			return err
		}
	} else {
		before, runs := p.joinRuns(runs)
		d.raw(before)
		for i := range runs {
			d.run(&runs[i], s.Namespace, o.all, len(before))
		}
	}
	code := s.App.PrintError(ctx, err)
	if cli.APIMissing(err) {
		d.lines(installation)
	}
	return cli.Exit(code)
}

// joinRuns is like join, for the result of Unrecorded. It also returns the runs that add something.
func (p present) joinRuns(runs []inquiry.Run) (before []string, rest []inquiry.Run) {
	if len(runs) == 0 {
		return p.lines(), nil
	}
	last := &runs[len(runs)-1]
	if last.Record != nil {
		before = p.join(&last.Explanation, last.Record)
	} else {
		before = p.lines()
	}
	if before == nil {
		return nil, runs
	}
	runs = slices.DeleteFunc(runs, func(r inquiry.Run) bool { return r.Waits })
	return before, runs[max(len(runs)-1, 0):]
}

// run writes the explanation of a run, and an empty line. The caller writes reserved lines.
func (d describer) run(r *inquiry.Run, namespace string, all bool, reserved int) {
	if e := &r.Explanation; all && r.Record != nil {
		d.why(e)
		d.print(memorySection(e.Memory))
		d.stacks(r.Record.Status.Summary, explain.CrashedStack)
		d.print(logSection(e))
	} else {
		d.short(e, reserved+len(r.Missing)+lastLines+1)
	}
	if next := r.Next.Sentence(d.app.Scope(namespace)); next != "" {
		d.section(cli.Line(next))
	}
	for i, text := range r.Missing {
		if i == 0 {
			d.section(text)
		} else {
			d.lines("  - " + text)
		}
	}
	fmt.Fprintln(d.w)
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
		d.lines(reader(s).Ended(end),
			"If this end repeats the crash, it can wait on the node for up to 30 minutes before it is counted.")
		fmt.Fprintln(d.w)
		return
	}
	run := reader(s).Run(ctx, end)
	reader(s).AddMissing(ctx, &run, newest.Spec.Process.Exit != nil)
	d.run(&run, s.Namespace, false, 0)
}
