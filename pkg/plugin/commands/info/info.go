// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package info contains the command info, which shows the details of a crash, or of a crash group.
package info

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/answer"
	"example.io/coredump/pkg/plugin/apierror"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/facts"
	"example.io/coredump/pkg/plugin/symbolize"
)

const long = `info shows the workloads of a namespace that fail now, each cause before its consequences. With a NAME or
--selector, it explains one crash: its cause, how often it happens, and its stack, its memory or the end of its log.

The overview of a namespace needs only the role view, and also works if coredump is not installed in the cluster. Its
exit code is 0 if the pods can be listed, whatever fails. --output implies --facts. The exit code is then 1 if the
server has skipped the records of a namespace.

For a pod, a workload or a selector, info explains the newest crash. It skips launchers such as npm that only repeat
the signal of their child. For a crash group, it shows when, how often and where these crashes happened. If the
workload now fails for another reason, info begins with that. After a bad rollout, it shows the change and the rollback command.

The explanation has at most 30 lines. The first ones name the error, and quote the line of the log that says why.
"kubectl coredump logs" prints more of that log. The stack is available seconds after the crash, before the upload of
the core. --all adds the pod, up to 17 stacks, the executable and up to 32 libraries with their build IDs, and the
stored files of the dump. Those files contain the other stacks and libraries.

If a crash was not recorded, info explains the last exit of a container from the status, the Events and the log of its
pod. The exit code is then 4, or 5 if the server is down, or 1 if coredump is not installed in the cluster.

With --output and a NAME, info prints the same crash as a CoreDump, or as a PodCrash if it has no dump.
` + facts.Help + `

If functions or lines are missing because the program was stripped, --symbols finds them in debug information: in
/usr/lib/debug, in --symbol-path, and on the servers in $DEBUGINFOD_URLS. A group gets the symbols of its newest crash,
as long as that is stored.`

// options are the flags of the command info.
type options struct {
	filter  cluster.Filter
	symbols symbolize.Flags
	output  facts.Output
	all     bool

	allNamespaces bool
}

// Command returns the command info.
func Command(a *cli.App) *cobra.Command {
	o := &options{filter: cluster.Filter{Latest: 1}}
	cmd := &cobra.Command{
		Use:     "info [NAME]",
		Aliases: []string{"describe", "show"},
		Short:   "Show what fails now, or explain why a pod has crashed",
		Long:    long + "\n\n" + cluster.NamesHelp,
		Example: "  kubectl coredump info -n shop\n" +
			"  kubectl coredump info checkout -n shop\n" +
			"  kubectl coredump info deployment/checkout -n shop --facts\n" +
			"  kubectl coredump info -l app=checkout -n shop\n" +
			"  kubectl coredump info checkout.app.20261121t041500z-0123456789 -n shop\n" +
			"  kubectl coredump info group/checkout-0123456789 -n shop\n" +
			"  kubectl coredump info checkout -n shop --symbol-path=./server",
		Args:              o.arguments,
		ValidArgsFunction: cluster.Complete(a, cluster.AllNames),
		RunE:              cluster.Run(a, o.run),
	}
	f := cmd.Flags()
	f.BoolVar(&o.all, "all", false, "also show the pod, the stacks of all threads, the libraries and the stored files")
	o.filter.AddFlags(f)
	o.symbols.Add(f)
	f.BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "without a name, show what fails in all namespaces")
	o.output.AddFlags(cmd)
	return cmd
}

// run prints the crash or the crash group that the argument names, or else the overview.
func (o *options) run(ctx context.Context, s *cluster.Session, args []string) error {
	if len(args) == 0 && o.filter.Labels == "" {
		return o.overview(ctx, s)
	}
	resolver, err := o.symbols.Open(s.App.ErrOut, o.output.SymbolsFormat())
	if err != nil {
		return err
	}
	defer resolver.Close()
	resolver.Connect(s)
	reader := answer.Reader{Session: s, Symbols: resolver, Private: true, Local: true, OnlyObjects: o.output.Objects() && !o.output.Facts}
	a, missing := reader.Read(ctx, o.filter, args...)
	if a == nil {
		return missing
	}
	if err := o.print(s, a); err != nil {
		return err
	}
	if !apierror.APIMissing(missing) {
		return missing
	}
	code := s.App.PrintError(ctx, missing)
	out := s.App.Out
	if o.output.Facts { // programs parse the standard output
		out = s.App.ErrOut
	}
	fmt.Fprintln(out, installation)
	return cli.Exit(code)
}

// installation is the last line in a cluster without the coredump API.
const installation = "With coredump installed, this explanation would outlive the pod, " +
	"and you would get crash counts, memory charts and core dumps."

// print prints an answer in words, or in the format of --output.
func (o *options) print(s *cluster.Session, a *answer.Answer) error {
	if a.Later != nil {
		d := describer{s.App.ErrOut, s.App, s.Now()}
		d.lines("warning: a container has ended after this record")
		d.run(a.Later, &a.Later.Explanation, s.Namespace, false, 0)
		fmt.Fprintln(d.w)
	}
	switch {
	case o.output.Facts:
		return o.output.Print(s.App.Out, facts.OfAnswer(a, s.App.Scope(s.Namespace), s.Now()))
	case !o.output.Objects():
		return s.App.Print(func(w io.Writer) { describer{w, s.App, s.Now()}.answer(a, s.Namespace, o.all) })
	case a.Group != nil:
		a.Group.SetGroupVersionKind(v1alpha1.SchemeGroupVersion.WithKind("CrashGroup"))
		return o.output.Print(s.App.Out, a.Group)
	}
	return o.output.Print(s.App.Out, a.Record.Object())
}
