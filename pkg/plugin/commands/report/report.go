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
	"example.io/coredump/pkg/plugin/answer"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/pages"
	"example.io/coredump/pkg/plugin/symbolize"
)

const long = `report writes what is known about a crash as one HTML file, for a ticket, a colleague or a vendor. For a
pod or a workload, this is the newest crash; for a group of ` + "`kubectl coredump list --group`" + `, it is what its crashes have in common.

The file contains names and line numbers of functions, but no memory of the process. It contains text from the log
only with --with-log. It needs no network, and also works after the crash has been deleted.

With --output=markdown, report writes the text for a ticket: the cause, the stack, and what has changed.
Without a record, both formats explain the last exit from its pod, and report exits like info.

With --output=folded or pprof, report writes the stacks of all threads for flame graphs. For a group, these are the
threads of its newest crashes, at most 100. flamegraph.pl and speedscope read the format folded. "go tool pprof
-http=: FILE" opens a profile; its option -tagfocus=thread=crashed selects the threads that crashed, and
-tagfocus=hang=. the threads of a hang.`

// formats maps the values of --output to an example of a file name, or to "" if a terminal can show
// the format.
var formats = map[string]string{"html": "crash.html", "markdown": "", "folded": "", "pprof": "crash.pb.gz"}

// options are the flags of the command report.
type options struct {
	filter  cluster.Filter
	output  string
	withLog bool
	symbols symbolize.Flags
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
		ValidArgsFunction: cluster.Complete(a, cluster.AllNames),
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
	s = s.ForAnswer()
	onlyStacks := o.output == "folded" || o.output == "pprof"
	reader := answer.Reader{Session: s, Symbols: resolver, Private: o.withLog, OnlyObjects: onlyStacks}
	a, missing := reader.Read(ctx, o.filter, args...)
	if a != nil && !o.withLog {
		a.Log.Note = "This report omits the log. With --with-log, it would contain its end."
	}
	switch {
	case a == nil:
	case o.output == "markdown":
		name := cmp.Or(cmp.Or(args...), "-l '"+o.filter.Labels+"'") // a valid selector has no quotes
		err = s.App.Print(func(w io.Writer) { ticket{w, &a.Explanation, s.Namespace, s.Now()}.answer(a, name) })
	case !onlyStacks:
		resolver.Crashes(ctx, a.Crashes)
		err = writePage(ctx, s, a)
	case a.Group == nil:
		err = writeStacks(s, a.Record.Name, []v1alpha1.PodCrash{*a.Record.PodCrash}, o.output)
	default:
		crashes, err := s.GroupCrashes(ctx, a.Group)
		if err != nil {
			return err
		}
		resolver.Crashes(ctx, crashes)
		return writeStacks(s, a.Group.Name, crashes, o.output)
	}
	return cmp.Or(err, missing)
}

// writePage writes an answer as HTML.
func writePage(ctx context.Context, s *cluster.Session, a *answer.Answer) error {
	v := pages.View{Scope: "namespace " + s.Namespace, Now: s.Now()}
	var page []byte
	switch {
	case a.Group != nil:
		groups, err := s.FindGroups(ctx, s.Namespace, cluster.Target{}) // the page compares their nodes
		if err != nil {
			return err
		}
		page = v.Group(a.Explanation, a.Group, a.Crashes, groups)
	case a.Record.PodCrash != nil:
		page = v.Crash(a.Explanation, a.Record.PodCrash, nil, nil)
	case a.Run != nil:
		page = v.Run(a.Explanation, s.Namespace, a.Run.Missing)
	default:
		page = v.Run(a.Explanation, s.Namespace, nil)
	}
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
