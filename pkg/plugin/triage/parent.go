// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"context"
	"fmt"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashrun"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/inquiry"
	"example.io/coredump/pkg/plugin/podstate"
	"example.io/coredump/pkg/util/duration"
)

// findChildCrash reports whether a core explains the run with which a workload fails, although the
// exit code shows none. It sets State.child, and notes the failure that does not become the title.
func (r *reader) findChildCrash(ctx context.Context, w *workload, run *inquiry.Run) bool {
	hasCores := slices.ContainsFunc(r.groupsOf(w), func(g *v1alpha1.CrashGroup) bool { return crash.GroupExitKind(g) == "" })
	if !hasCores && !r.single { // the state of a single workload has no groups
		return false
	}
	child, err := r.in(w.Namespace).ChildCrash(ctx, w.finding.run, run.Log)
	if hasCores { // otherwise, the API can be missing
		r.Failed(cluster.PartRecords, err)
	}
	if child.Record == nil {
		return false
	}
	w.child = child
	if child.Explains() {
		w.parentLog = run.Log
	}
	// The answer about a single workload describes the other failure from its record.
	onlyInPod := child.Explains() && child.Exit == nil
	if needsNote := onlyInPod || !r.single; needsNote && r.probeBefore(ctx, w, child.Record) == "" {
		w.otherFailure = otherFailure(child, run.Title, w.finding.run)
		w.Notes = append(w.Notes, w.otherFailure)
	}
	return child.Explains()
}

// probeBefore returns explain.Evidence.ProbeBefore for a record of a workload, which can be nil. It
// sends requests only for a core in a container with a probe.
func (r *reader) probeBefore(ctx context.Context, w *workload, c *v1alpha1.PodCrash) v1alpha1.Ending {
	if c == nil || !crashrun.IsCoreCrash(c) || podexit.RoleOf(w.finding.pod, c.Spec.ContainerName).ProbeAfter == 0 {
		return ""
	}
	var evidence explain.Evidence
	s := r.in(w.Namespace)
	inquiry.Reader{Session: s}.AddCourse(ctx, &evidence, c, s.RecordsAround(ctx, c))
	return evidence.ProbeBefore
}

// otherFailure returns the note of findChildCrash, for a run that has ended with a title.
func otherFailure(child cluster.ChildCrash, title string, run *podstate.Run) string {
	var when string
	if at := child.Record.LastTime(); at.After(run.Terminated.StartedAt.Time) && at.Before(run.EndTime()) {
		when = ", " + duration.Words(run.EndTime().Sub(at)) + " before the exit"
	}
	how := " after the crash"
	if child.Join == crashrun.Repeat {
		how = ", probably after the same crash"
	}
	if child.Exit != nil { // late in a loop, only the record names the probe
		title = explain.Title(child.Exit)
	}
	switch {
	case !child.Explains():
		return cli.Line(explain.AlsoCrashed(child.Record)) + when + ": " + cli.Line(explain.Title(child.Record))
	case child.Killed:
		return "The kubelet killed the container" + how + ": " + cli.Line(title)
	}
	return fmt.Sprintf("The container last ended with exit code %d%s.", run.Terminated.ExitCode, how)
}

// AlsoCrashes reports whether the failing container has the crash of a record, but ends for another
// reason.
func (s *State) AlsoCrashes(c *v1alpha1.PodCrash) bool {
	if s.child.InGroupOf(c) {
		return !s.child.Explains()
	}
	return s.Crashes && s.Container == c.Spec.ContainerName && crashrun.IsIncidental(&c.Spec.Process)
}

// ParentQuotes returns the error in the log of a container that has ended after the crash of a
// child, without the lines that the log of that crash quotes. The log in a dump can end before the
// parent writes them. They can contain secrets.
func (s *State) ParentQuotes(ofCrash crashlog.Log) (quotes []string) {
	if s.child.Exit != nil { // the explanation of the crash quotes that record
		return nil
	}
	lines, _ := s.parentLog.Causes()
	shown := ofCrash.Why()
	if len(lines) == 0 {
		lines = s.parentLog.Excerpt()
		shown = slices.Concat(shown, ofCrash.End())
	}
	for _, line := range lines {
		if !slices.Contains(shown, line.Text) {
			quotes = appendText(quotes, quote(line.Label, line.Text))
		}
	}
	return quotes
}
