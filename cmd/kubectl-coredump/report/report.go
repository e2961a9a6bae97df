// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package report contains the command report, which writes a crash to a file for others.
package report

import (
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/inquiry"
	"example.io/coredump/pkg/plugin/pages"
	"example.io/coredump/pkg/plugin/symbols"
)

const long = `report writes what is known about a crash as one HTML file, for a ticket, a colleague or a vendor. For a
pod or a workload, this is the newest crash; for a group of ` + "`kubectl coredump list --group`" + `, it is what its crashes have in common.

The file contains names and line numbers of functions, but no memory of the process. It contains text from the log
only with --with-log. It needs no network, and also works after the crash has been deleted.

With --output=markdown, report writes the text for a ticket: the cause, the stack, and for a group what has changed.
Without a record, both formats explain the last end from its pod, and report exits like info.

With --output=folded or pprof, report writes the stacks of all threads for flame graphs. For a group, these are the
threads of its newest crashes, at most 100. flamegraph.pl and speedscope read the format folded. "go tool pprof
-http=: FILE" opens a profile; its option -tagfocus=thread=crashed selects the threads that crashed, and
-tagfocus=hang=. those of a hang.`

// formats maps the values of --output to an example of a file name, or to "" if a terminal can show
// the format.
var formats = map[string]string{"html": "crash.html", "markdown": "", "folded": "", "pprof": "crash.pb.gz"}

// options are the flags of the command report.
type options struct {
	filter  cluster.Filter
	output  string
	withLog bool
	symbols symbols.Flags
}

// Command returns the command report.
func Command(a *cli.App) *cobra.Command {
	o := &options{filter: cluster.Filter{Latest: 1}}
	cmd := &cobra.Command{
		Use:   "report NAME",
		Short: "Write a crash as HTML or Markdown for a ticket, or as a profile",
		Long:  long + "\n\n" + cluster.NamesHelp,
		Example: "  kubectl coredump report checkout -n shop > crash.html\n" +
			"  kubectl coredump report group/checkout-0123456789 -n shop > crash.html\n" +
			"  kubectl coredump report checkout -n shop -o folded | flamegraph.pl > crash.svg\n" +
			"  kubectl coredump report checkout -n shop -o pprof > crash.pb.gz",
		Args:              cli.OneArgument,
		ValidArgsFunction: cluster.Complete(a, cluster.WithGroups(cluster.CrashNames)),
		RunE:              cluster.Run(a, o.run),
	}
	o.filter.AddFlags(cmd.Flags())
	o.symbols.Add(cmd.Flags())
	cmd.Flags().StringVarP(&o.output, "output", "o", "html", "format of the file: html, markdown, folded or pprof")
	cmd.Flags().BoolVar(&o.withLog, "with-log", false, "include text from the log, which can contain secrets")
	cli.LimitFlag(cmd, "output", cli.SortedKeys(formats))
	return cmd
}

// run writes a report about the crash or the crash group that the argument names.
func (o *options) run(ctx context.Context, s *cluster.Session, args []string) error {
	if s.App.TerminalWidth(s.App.Out) > 0 && formats[o.output] != "" {
		return cli.Usagef("report requires a file or a pipe, and standard output is a terminal. Add, for example, > %s", formats[o.output])
	}
	resolver, err := o.symbols.Open(s.App.ErrOut, "")
	if err != nil {
		return err
	}
	defer resolver.Close()
	resolver.Connect(s)
	t, err := s.Resolve(ctx, s.Namespace, o.filter, args...)
	if err != nil {
		return o.writeRun(ctx, s, t, args, err)
	}
	if t.Group != "" {
		return o.writeGroup(ctx, s, resolver, t)
	}
	r, err := s.FindRecord(ctx, t)
	if err != nil {
		return o.writeRun(ctx, s, t, args, err)
	}
	resolver.Crash(ctx, r.PodCrash)
	if o.onlyStacks() {
		return writeStacks(s, r.Name, []v1alpha1.PodCrash{*r.PodCrash}, o.output)
	}
	e := inquiry.Reader{Session: s, Private: o.withLog}.Crash(ctx, r)
	if o.output == "markdown" {
		return s.App.Print(func(w io.Writer) { ticket{w, &e, r.Namespace}.crash(r.PodCrash) })
	}
	v := view(s)
	v.Log = e.Log
	v.Notes = e.Notes
	return write(s, v.Crash(r.PodCrash, nil, nil))
}

// onlyStacks reports whether the format is for flame graphs.
func (o *options) onlyStacks() bool { return o.output == "folded" || o.output == "pprof" }

// writeRun writes a report from the pods of a target, after err has ended the search for its
// record. It returns err.
func (o *options) writeRun(ctx context.Context, s *cluster.Session, t cluster.Target, args []string, err error) error {
	if o.onlyStacks() {
		return err
	}
	runs, err := inquiry.Reader{Session: s, Private: o.withLog}.Unrecorded(ctx, t, o.filter, args, err)
	if len(runs) == 0 {
		return err
	}
	r := &runs[len(runs)-1]
	if o.output == "markdown" {
		name := cmp.Or(cmp.Or(args...), "-l '"+o.filter.Labels+"'") // a valid selector has no quotes
		return cmp.Or(s.App.Print(func(w io.Writer) { ticket{w, &r.Explanation, s.Namespace}.run(r, name) }), err)
	}
	return cmp.Or(write(s, view(s).Run(&r.Explanation, s.Namespace, r.Missing)), err)
}

// writeGroup writes a report about a crash group.
func (o *options) writeGroup(ctx context.Context, s *cluster.Session, resolver *symbols.Resolver, t cluster.Target) error {
	g, err := s.NamedGroup(ctx, t)
	if err != nil {
		return err
	}
	crashes, err := s.GroupCrashes(ctx, g)
	if err != nil {
		return err
	}
	resolver.Group(ctx, s, g)
	resolver.Crashes(ctx, crashes)
	if o.onlyStacks() {
		return writeStacks(s, g.Name, crashes, o.output)
	}
	e := inquiry.Reader{Session: s, Private: o.withLog}.Group(ctx, g, crashes)
	v := view(s)
	v.Log = e.Log
	if o.output == "markdown" {
		return s.App.Print(func(w io.Writer) { ticket{w, &e, g.Namespace}.group(g) })
	}
	groups, err := s.FindGroups(ctx, s.Namespace, cluster.Target{}) // the page compares their nodes
	if err != nil {
		return err
	}
	return write(s, v.Group(g, crashes, groups, nil))
}

// view returns the view that renders reports about the namespace.
func view(s *cluster.Session) pages.View {
	return pages.View{Scope: "namespace " + s.Namespace, Now: s.App.Now()}
}

func write(s *cluster.Session, page []byte) error {
	_, err := s.App.Out.Write(page)
	return err
}

// writeStacks writes the stacks of all threads of the crashes. name is that of the crash or group.
func writeStacks(s *cluster.Session, name string, crashes []v1alpha1.PodCrash, output string) error {
	known := func(c v1alpha1.PodCrash) bool { return len(threadStacks(&c)) > 0 }
	switch {
	case !slices.ContainsFunc(crashes, known):
		return cli.NotFoundf("the stacks of %s are unknown", name)
	case output == "pprof":
		return newProfile(crashes).Write(s.App.Out)
	}
	return writeFolded(s.App.Out, crashes)
}
