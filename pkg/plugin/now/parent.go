// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package now

import (
	"context"
	"fmt"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/crashlog"
)

// findChildCrash reports whether a workload fails because a parent has ended its container after a
// core. It then sets State.child, and notes the exit code. log is the pod's log of that end.
func (r *reader) findChildCrash(ctx context.Context, w *workload, log crashlog.Log) bool {
	hasCores := slices.ContainsFunc(r.groupsOf(w), func(g *v1alpha1.CrashGroup) bool { return crash.GroupExitKind(g) == "" })
	if !hasCores && !r.single { // the state of a single workload has no groups
		return false
	}
	end := w.finding.run
	child, err := r.in(w.Namespace).ChildCrash(ctx, end)
	if hasCores { // otherwise, the API can be missing
		r.Failed(cluster.PartRecords, err)
	}
	if child.Record == nil {
		return false
	}
	how := " after the crash"
	if child.Join == crash.Repeat {
		how = ", probably after the same crash"
	}
	w.Notes = append(w.Notes, fmt.Sprintf("The container last ended with exit code %d%s.", end.Terminated.ExitCode, how))
	w.child = child
	w.parentLog = log
	return true
}

// ParentQuotes returns the error in the log of a container that has ended after the crash of a
// child, without the lines that the log of that crash quotes. The log in a dump can end before the
// parent writes them. They can contain secrets.
func (s *State) ParentQuotes(ofCrash crashlog.Log) (quotes []string) {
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
