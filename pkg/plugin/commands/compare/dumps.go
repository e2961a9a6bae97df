// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package compare

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/commands/debug"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/plugin/variables"
	"example.io/coredump/pkg/stacktrace"
)

const (
	// groupDumps is the number of dumps of a group that are compared. More dumps improve the result
	// only a little.
	groupDumps = 3
	// maxCompared limits the number of dumps on the command line.
	maxCompared = 10
)

// findDumps returns the dumps that the arguments of compare select: those of a group, or at
// least two with these names. All are from the same program. executable is its path, or empty.
func findDumps(ctx context.Context, s *cluster.Session, filter cluster.Filter, args []string, executable string) ([]v1alpha1.CoreDump, error) {
	names := args
	group := "" // or the name of the group, if the arguments name one
	if len(args) < 2 {
		t, err := findGroup(ctx, s, filter, args)
		if err != nil {
			return nil, err
		}
		g, err := s.NamedGroup(ctx, t)
		if err != nil {
			return nil, err
		}
		crashes, err := s.GroupDumps(ctx, g)
		if err != nil {
			return nil, err
		}
		names = selectDumps(crashes, dumpfiles.BuildID(executable))
		group = g.Name
	}
	if len(names) > maxCompared {
		return nil, cli.Usagef("%d dumps: specify at most %d", len(names), maxCompared)
	}
	var dumps []v1alpha1.CoreDump
	for _, name := range names {
		t, err := s.Resolve(ctx, s.Namespace, filter, name)
		if err != nil {
			return nil, err
		}
		t.OnlyCores = true
		found, err := s.FindDownloads(ctx, t)
		if group != "" && err != nil && cli.ExitCode(ctx, err) == cli.ExitNotFound {
			continue // deleted since the list
		}
		if err != nil {
			return nil, err
		}
		dumps = append(dumps, found[0])
	}
	if len(dumps) < 2 {
		return nil, tooFewDumps(s, dumps, group, dumpfiles.BuildID(executable))
	}
	return dumps, checkComparable(dumps, executable)
}

// findGroup returns the crash group that the arguments select, or the group of their newest crash.
func findGroup(ctx context.Context, s *cluster.Session, filter cluster.Filter, args []string) (cluster.Target, error) {
	t, err := s.Resolve(ctx, s.Namespace, filter, args...)
	if err != nil || t.Group != "" {
		return t, err
	}
	t.Fields = "status.group!=" // not a snapshot
	r, err := s.FindRecord(ctx, t)
	if err != nil {
		return t, s.OrUnknownName(ctx, t, err)
	}
	if r.Status.Group == "" {
		return t, cli.Usagef("%s has no crash group, because it is a snapshot, a heap dump, an echo or a stop", r.Name)
	}
	fmt.Fprintf(s.App.ErrOut, "comparing %s%s, the group of %s\n", cluster.GroupPrefix, cli.Line(r.Status.Group), cli.Line(r.Name))
	return s.WithGroup(ctx, s.Namespace, cluster.Target{}, r.Status.Group), nil
}

// selectDumps returns the names of the newest dumps in a list of crashes that begins with the
// newest. All are from the program with the given build ID, or from the program of the first dump.
// If possible, they are from different pods.
func selectDumps(crashes []v1alpha1.PodCrash, program string) []string {
	crashes = slices.DeleteFunc(slices.Clone(crashes), func(c v1alpha1.PodCrash) bool {
		id := programOf(c.Status.Summary, c.Spec.Image)
		if c.Status.Core.State == v1alpha1.CoreStored && program == "" {
			program = id
		}
		return c.Status.Core.State != v1alpha1.CoreStored || id != program
	})
	pods := map[string]int{}
	earlier := map[string]int{} // number of newer dumps of the same pod
	for _, c := range crashes {
		earlier[c.Name] = pods[c.Spec.PodName]
		pods[c.Spec.PodName]++
	}
	slices.SortStableFunc(crashes, func(a, b v1alpha1.PodCrash) int { return cmp.Compare(earlier[a.Name], earlier[b.Name]) })
	var names []string
	for _, c := range crashes[:min(len(crashes), groupDumps)] {
		names = append(names, c.Name)
	}
	return names
}

// programOf identifies the program of a crash by its build ID, or by its image.
func programOf(s *v1alpha1.CrashSummary, image string) string {
	if s != nil && s.BuildID != "" {
		return s.BuildID
	}
	return image
}

// tooFewDumps explains why a group cannot be compared. program is the build ID that was searched,
// if any.
func tooFewDumps(s *cluster.Session, dumps []v1alpha1.CoreDump, group, program string) error {
	if len(dumps) == 0 {
		return cli.NotFoundf("crash group %s has no core dumps%s that can be downloaded\nFor its stack, run kubectl coredump info %s%s %s",
			group, cli.Enclose(" of the program with build ID ", program, ""), cluster.GroupPrefix, group, s.App.Scope(s.Namespace))
	}
	return cli.NotFoundf("crash group %s has only one core dump of this version, but compare needs at least two\n"+
		"To debug it, run kubectl coredump debug %s %s", group, dumps[0].Name, s.App.Scope(s.Namespace))
}

// checkComparable returns an error if gdb would print wrong values for a dump, or if the dumps are
// not from different crashes of the same program.
func checkComparable(dumps []v1alpha1.CoreDump, executable string) error {
	first := programOf(dumps[0].Status.Summary, dumps[0].Spec.Image)
	for i := range dumps {
		summary := dumps[i].Status.Summary
		if dumps[i].Spec.Process.Snapshot {
			return cli.Usagef("%s is a snapshot of a running process, not a crash", dumps[i].Name)
		}
		if slices.ContainsFunc(dumps[:i], func(d v1alpha1.CoreDump) bool { return d.Name == dumps[i].Name }) {
			return cli.Usagef("%s is specified twice: it would count as two crashes", dumps[i].Name)
		}
		if language := languageOf(summary); !variables.Supports(language) {
			return fmt.Errorf("compare supports programs in C, C++ and Rust, not in %s", cli.Line(string(language)))
		}
		if id := programOf(summary, dumps[i].Spec.Image); id != first {
			return cli.Usagef("%s and %s are from different versions of the program (%s and %s)", dumps[0].Name, dumps[i].Name, cli.Line(first), cli.Line(id))
		}
	}
	if s := dumps[0].Status.Summary; executable != "" && s != nil && s.BuildID != "" && dumpfiles.BuildID(executable) != s.BuildID {
		return cli.Usagef("%s is not the executable that crashed: it has the build ID %q, not %q", executable, dumpfiles.BuildID(executable), cli.Line(s.BuildID))
	}
	return nil
}

// languageOf returns the language of the function that caused a crash, or "" if it is unknown.
func languageOf(s *v1alpha1.CrashSummary) stacktrace.Language {
	if debug.IsGo(s) {
		return stacktrace.Go
	}
	if s == nil {
		return ""
	}
	cause := crash.SummaryCause(s)
	if len(cause) == 0 {
		return ""
	}
	return stacktrace.Language(cause[0].Language)
}
