// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/now"
	"example.io/coredump/pkg/storage"
)

// present contains the state of the workload that the user has named, or nil if that is unknown.
type present struct {
	state   *now.State
	session *cluster.Session
}

// readPresent begins to read the state of a target, and returns a function that waits for it. The
// name of a crash or of a group asks about the past, and so do --container and --uid.
func readPresent(ctx context.Context, s *cluster.Session, t cluster.Target, args []string) func() present {
	if t.OnlyDumps || t.Crash+t.Group+t.Container+t.UID != "" {
		return func() present { return present{} }
	}
	read := sync.OnceValue(func() present {
		ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
		defer cancel()
		return present{now.Workload(ctx, s, strings.Join(args, ""), t.Labels), s}
	})
	go read()
	return read
}

// fails reports whether the state is worth its own lines. A pod that starts is, if nothing else
// serves, or if Kubernetes has a complaint.
func (p present) fails() bool {
	s := p.state
	if s == nil {
		return false
	}
	if s.Status == now.Starting {
		return s.ReadyPods == 0 || s.Quotes != nil
	}
	return s.Status == now.Failing
}

// lines returns the state, its link and an empty line, or nothing unless the workload fails.
func (p present) lines() (lines []string) {
	if !p.fails() {
		return nil
	}
	lines = []string{cli.Line(p.state.Workload) + ": " + p.state.Summary(p.session.ServerTime())}
	for _, text := range slices.Concat(p.state.Quotes, p.context()) {
		lines = append(lines, "  "+text)
	}
	return append(lines, "")
}

// join relates the explanation of a crash to the state, and returns the lines that precede it.
func (p present) join(e *explain.Explanation, c *v1alpha1.PodCrash) (before []string) {
	switch s := p.state; {
	case s == nil:
	case c.Spec.Process.Snapshot:
		return p.lines()
	case s.CrashesLike(c):
		e.Notes = append(e.Notes, p.context()...)
	case p.fails() && s.Crashes: // both crashes can repeat
		e.Subject = "Another crash"
		return p.lines()
	case p.fails() && s.Since == nil, p.fails() && c.LastTime().Before(s.Since.Time):
		e.Subject = "Earlier crash"
		return p.lines()
	case s.Status == now.Failing: // a pod that only starts says less than its crash
		e.Subject = "Newest crash"
		return p.lines()
	case s.RecoveredFrom(c):
		e.Subject = s.Workload + " runs now. Past crash"
	}
	return nil
}

// context returns the link and the notes of the state, and the command that explains its cause.
func (p present) context() []string {
	lines := p.state.Context(p.session.ServerTime())
	if c := p.state.Cause(); c != nil && c.Status == now.Failing && isWorkloadName(c.Workload) {
		why := explain.Command{Purpose: "To see why", Arguments: "info " + c.Workload}
		lines = append(lines, why.Sentence(p.session.App.Scope(c.Namespace)))
	}
	return lines
}

// isWorkloadName reports whether a name is valid. An invalid one could contain shell commands.
func isWorkloadName(workload string) bool {
	kind, name, _ := strings.Cut(workload, "/")
	return storage.ValidPod(kind) && storage.ValidPod(name)
}

// raw writes lines that are safe for a terminal.
func (d describer) raw(lines []string) {
	for _, line := range lines {
		fmt.Fprintln(d.w, line)
	}
}
