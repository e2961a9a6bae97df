// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"io"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/explain"
)

func (d describer) summary(c *v1alpha1.PodCrash) {
	s := c.Status.Summary
	snapshot := c.Spec.Process.Snapshot
	if !frames.LacksStack(s.Frames) { // otherwise it repeats the exit code
		d.field("Code", s.Code)
	}
	d.field("Address", s.Address)
	d.field("Architecture", s.Architecture)
	threads := number(int64(s.Threads))
	if !snapshot {
		threads += cli.Enclose(" (thread ", number(int64(s.Thread)), " crashed"+cli.Enclose(", TID ", number(s.TID), "")+")")
	}
	d.field("Threads", threads)
	d.field("Build ID", s.BuildID)
	d.field("Signature", s.Signature)
	for _, problem := range s.Problems {
		d.field("Incomplete", problem)
	}
	title := explain.CrashedStack
	if snapshot {
		title = explain.FirstStack
	}
	d.stacks(c, title)
	if len(s.Modules) > 0 {
		d.section("Executable and libraries")
		for _, m := range s.Modules {
			fmt.Fprintf(d.w, "  %-16s %s\n", cli.Line(m.Start), cli.Line(m.Path+cli.Enclose(" (build ID ", m.BuildID, ")")))
		}
		if len(s.Modules) == v1alpha1.MaxModules {
			fmt.Fprintf(d.w, "  (at most %d files are listed)\n", v1alpha1.MaxModules)
		}
	}
}

// stacks writes the stacks of all threads. The first one has the given title.
func (d describer) stacks(c *v1alpha1.PodCrash, title string) {
	s := c.Status.Summary
	if len(s.Frames) > 0 && !frames.LacksStack(s.Frames) {
		d.section(title + cli.Line(cli.Enclose(" (", s.Activity, ")")+text.Role(s.HangRole)))
		d.trace(s.Frames)
		d.lines(cli.Enclose("  ", explain.StackNote(c), ""))
	}
	for _, stack := range s.Stacks {
		d.section(cli.Line(text.Threads(&stack)))
		d.trace(stack.Frames)
	}
	if len(s.Others) > 0 {
		d.section("Other threads")
		for _, o := range s.Others {
			fmt.Fprintf(d.w, "  %-9d %s\n", o.TID, cli.Line(text.Frame(&o.CrashFrame)))
		}
	}
}

// trace writes the frames of a stack.
func (d describer) trace(frames []v1alpha1.CrashFrame) {
	for _, frame := range text.Frames(frames) {
		fmt.Fprintf(d.w, "  %s\n", cli.Line(frame))
	}
}

// DescribeSnapshot writes the stacks of a snapshot.
func DescribeSnapshot(w io.Writer, a *cli.App, c *v1alpha1.PodCrash) {
	d := describer{w: w, app: a}
	fmt.Fprintln(w, cli.Line(c.Name))
	if s := c.Status.Summary; s != nil {
		d.lines(text.Sentence("", s), s.Hang)
		for _, problem := range s.Problems {
			d.field("Incomplete", problem)
		}
		d.stacks(c, explain.FirstStack)
	}
	e := explain.OfCrashAt(c, a.Now())
	d.print(memorySection(e.Memory))
	if c.Status.Core.State == v1alpha1.CoreMissing {
		fmt.Fprintln(w, "\ncore: "+cli.Line(e.Core))
		return
	}
	fmt.Fprintf(w, "\nTo debug it, run kubectl coredump debug %s %s\n", cli.Line(c.Name), a.Scope(c.Namespace))
}
