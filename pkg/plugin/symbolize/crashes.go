// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package symbolize

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

// Crash adds missing functions, files and lines to the stacks of a crash, and updates its text. The
// crash stays in its group. Crash reports whether it has found debug information.
func (r *Resolver) Crash(ctx context.Context, c *v1alpha1.PodCrash) (found bool) {
	s := c.Status.Summary
	if r == nil || s == nil || !r.all && crash.NamesBug(crash.SummaryCause(s)) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	group := crash.Group(c) // without a stored one, it depends on the frames
	stacks := []*[]v1alpha1.CrashFrame{&s.Frames}
	for i := range s.Stacks {
		stacks = append(stacks, &s.Stacks[i].Frames)
	}
	var failed []failure
	for _, m := range s.Modules {
		incomplete := func(stack *[]v1alpha1.CrashFrame) bool {
			return slices.ContainsFunc(*stack, func(f v1alpha1.CrashFrame) bool { return f.Module == m.Path && f.File == "" })
		}
		if m.BuildID == "" || !slices.ContainsFunc(stacks, incomplete) {
			continue
		}
		if file := r.module(ctx, m.BuildID); file != nil {
			file.addFunctions(stacks, m)
			s.Group = &group
			found = true
		} else if reason := r.reasons[m.BuildID]; reason != nil {
			failed = append(failed, failure{m.Path, reason})
		}
	}
	for _, f := range failed {
		if !lacksLineIn(crash.SummaryCause(s), f.name) {
			f.reason = nil
		}
		r.fail(f)
	}
	if found {
		s.Text = text.Sentence(c.Spec.Process.SignalName, s)
	}
	return found
}

// lacksLineIn reports whether the function with the bug is in a module, and has no line.
func lacksLineIn(cause []v1alpha1.CrashFrame, module string) bool {
	own := crash.WithoutLibraryCall(cause)
	return len(own) > 0 && own[0].Module == module && own[0].File == ""
}

// unreadable adds a crash or a group to the next warning.
func (r *Resolver) unreadable(name string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fail(failure{name, fmt.Errorf("read the crash: %s", cli.Message(err))})
}

// Crashes calls Crash for all crashes.
func (r *Resolver) Crashes(ctx context.Context, all []v1alpha1.PodCrash) {
	for i := range all {
		r.Crash(ctx, &all[i])
	}
}

// wants reports whether symbols are to be searched for the stack from the function with the bug on.
func (r *Resolver) wants(cause []v1alpha1.CrashFrame) bool {
	lacksLine := func(f v1alpha1.CrashFrame) bool { return f.File == "" && f.Module != "" }
	if r == nil || !slices.ContainsFunc(cause, lacksLine) {
		return false
	}
	return r.all || !crash.NamesBug(cause)
}

// Listed is like Crash, for a crash that can come from a list without stacks. If that needs
// symbols, Listed reads the whole crash.
func (r *Resolver) Listed(ctx context.Context, s *cluster.Session, c *v1alpha1.PodCrash) (found bool) {
	short := c.Status.Summary
	if short == nil || len(short.Modules) > 0 {
		return r.Crash(ctx, c)
	}
	if !r.wants(crash.SummaryCause(short)) {
		return false
	}
	whole, err := s.Crash(ctx, c.Namespace, c.Name)
	if err != nil {
		r.unreadable(c.Name, err)
		return false
	}
	if found = r.Crash(ctx, whole); found {
		*short = *crash.WithoutStacks(whole.Spec.Process.SignalName, whole.Status.Summary)
	}
	return found
}

// Group replaces the text and the stack of a group by those of its newest crash with symbols, and
// returns that crash. It returns nil if it changes nothing. The stack of the group itself is not
// sufficient, because it lacks the addresses of the modules.
func (r *Resolver) Group(ctx context.Context, s *cluster.Session, g *v1alpha1.CrashGroup) *v1alpha1.PodCrash {
	if !r.wants(g.Status.Frames) {
		return nil
	}
	c, err := s.Crash(ctx, g.Namespace, cmp.Or(g.Status.NewestCrash, g.Status.NewestDump))
	if err != nil && g.Status.NewestDump != "" { // a dump can be kept longer
		c, err = s.Crash(ctx, g.Namespace, g.Status.NewestDump)
	}
	if err != nil {
		r.unreadable(cluster.GroupPrefix+g.Name, err)
		return nil
	}
	if !r.Crash(ctx, c) {
		return nil
	}
	var single crashgroup.Set
	single.Add(c.Name, c)
	for _, example := range single.Groups() {
		g.Status.Text = example.Status.Text
		g.Status.Reason = example.Status.Reason
		g.Status.Frames = example.Status.Frames
	}
	return c
}

// Groups calls Group for all groups.
func (r *Resolver) Groups(ctx context.Context, s *cluster.Session, all []v1alpha1.CrashGroup) {
	for i := range all {
		r.Group(ctx, s, &all[i])
	}
}
