// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/util/duration"
)

// end explains the end of a run as a node does. It returns the verdict, and whether the user can
// expect a record.
func (d describer) end(ctx context.Context, s *cluster.Session, r *cluster.ContainerRun) (podexit.Verdict, bool) {
	e := r.Evidence()
	if stop := r.Stop(); stop != "" {
		v := e.Conclude()
		crashed := r.DumpsCore() || v.IsCrash()
		if !crashed {
			stop += ", which is no crash"
		}
		d.lines("Pod "+r.Pod.Name+" "+stop+".",
			cli.Enclose("The kubelet reports: ", strings.TrimSpace(r.Pod.Status.Message), ""))
		if !crashed || r.Lost() {
			return v, crashed
		}
		e.Status.Message = "" // it is shown above
	}
	if r.Lost() {
		d.lines(fmt.Sprintf("The status of pod %s shows that container %s was removed (%s), but not when or how it ended.",
			r.Pod.Name, r.Container, r.Terminated.Reason))
		return podexit.Verdict{}, false
	}
	text, note := runLog(ctx, s, r, r.EndTime())
	e.SetLog(text, lastwords.Trace(text, e.Finished))
	e.Events = readEvents(ctx, s, string(r.Pod.UID), r.Container, &e.Run, d.app.ErrOut)
	v := e.Conclude()
	harmless := r.Completed() && !v.IsCrash()
	var remark string
	switch signal := corefile.SignalName(int(cluster.ExitSignal(e.Code).Signal)); {
	case r.Terminated.Reason == crash.OOMKilled && e.Reason == "":
		remark = "One of its processes ran out of memory at some time before."
	case harmless:
		remark = "This is no crash."
	case e.Reason != crash.OOMKilled && signal != "":
		remark = fmt.Sprintf("Exit code %d usually follows %s.", e.Code, signal)
	}
	c := e.Record(r.Pod, r.Container, v)
	words := e.Words(v)
	memory.Set(c, nil)
	if c.Spec.Process.Exit.Ending == v1alpha1.EndingStartFailed { // it cannot have a log
		note = ""
	}
	d.lines(d.ended(r))
	d.why(c, crashlog.OfExit(c.Spec.Process.Exit, text, words))
	d.lines(note, remark)
	d.memory(c)
	d.stacks(c.Status.Summary, crashedStack)
	if len(text) > 0 {
		d.section(cli.Line(fmt.Sprintf("To see more of the log, run kubectl coredump logs %s -c %s %s",
			r.Pod.Name, r.Container, d.app.Scope(s.Namespace))))
	}
	return v, !harmless
}

// ended returns a sentence that says which container has ended, and when.
func (d describer) ended(r *cluster.ContainerRun) string {
	ago := duration.Words(d.app.Now().Sub(r.EndTime()))
	return fmt.Sprintf("Container %s of pod %s ended %s ago.", r.Container, r.Pod.Name, ago)
}

// ordinaryWaits are the reasons of a waiting container that name no error of its start.
var ordinaryWaits = []string{"", "ContainerCreating", "PodInitializing", "CrashLoopBackOff"}

// waiting writes why the first container that cannot start waits.
func (d describer) waiting(runs []cluster.ContainerRun) {
	for _, r := range runs {
		if w := r.Waiting; w != nil && !slices.Contains(ordinaryWaits, w.Reason) {
			d.lines(fmt.Sprintf("Container %s of pod %s cannot start: %s", r.Container, r.Pod.Name, w.Reason),
				cli.Enclose("The kubelet reports: ", w.Message, ""))
			return
		}
	}
}

// running writes the last lines of the first containers that run. A supervisor reports there if its
// workers end.
func (d describer) running(ctx context.Context, s *cluster.Session, runs []cluster.ContainerRun) {
	const most = 3
	runs = slices.DeleteFunc(slices.Clone(runs), func(r cluster.ContainerRun) bool { return r.Running == nil })
	for _, r := range runs[:min(len(runs), most)] {
		text, note := runLog(ctx, s, &r, time.Time{})
		d.lines(fmt.Sprintf("Container %s of pod %s runs, and has not ended before.", r.Container, r.Pod.Name))
		d.log(crashlog.Log{Last: lastwords.End(text), Note: note})
	}
}

// runLog returns the log of a run, or a sentence that says why it is missing.
func runLog(
	ctx context.Context, s *cluster.Session, r *cluster.ContainerRun, until time.Time,
) (text []byte, note string) {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	text, err := s.RunLog(ctx, r, until)
	switch {
	case err != nil:
		note = fmt.Sprintf("The log is missing: %v.", err)
	case len(text) == 0:
		note = "The container has logged nothing."
	}
	return text, note
}
