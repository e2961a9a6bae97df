// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package list contains the command list, which lists crashes and crash groups.
package list

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/printers"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/facts"
	"example.io/coredump/pkg/plugin/symbolize"
)

// options are the flags of the command list.
type options struct {
	all           bool
	allNamespaces bool
	filter        cluster.Filter
	since         string
	sortBy        string
	ownOrder      bool // --sort-by is set
	onlyNew       bool
	onlyActive    bool
	output        facts.Output
	group         bool
	watch         bool
	symbols       symbolize.Flags
}

// lister lists crashes or crash groups.
type lister struct {
	*cluster.Session
	options

	namespace string // empty for all namespaces
	target    cluster.Target
	first     time.Time // older crashes are not listed
	// firstWithoutDump is the same for crashes without a dump.
	firstWithoutDump time.Time
	table            *tableWriter
	omittedColumns   *[]string // nil before the first row
	resolver         *symbolize.Resolver
	gaps             *cluster.Gaps
	noted            map[string]bool // see noteOnce
}

// Command returns the command list.
func Command(a *cli.App) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:     "list [NAME]",
		Aliases: []string{"ls", "get"},
		Short:   "List crashes with their causes, or groups of similar crashes",
		Long: "list prints the crashes of the last 7 days with their causes, and older ones that have a core dump. The newest is last. " +
			"With --group, it prints one line for all crashes of a workload that probably have the same cause.\n\n" +
			"The column CORE contains the size of the core, \"pending\" before its upload, or the reason why there is no core. " +
			"Crashes of a workload with the same stack and no core share a line, and AGE ends with their number, as in 5s (x21). " +
			"That number counts only the stored records, of which gc can remove most; --group has the total. " +
			"--watch prints a crash again when its core is uploaded.\n\n" +
			fmt.Sprintf("In a terminal, a table that is sorted by time shows only the newest %d records, and says if there may be more. ", cluster.Newest) +
			"--all, pipes and other formats print all. " +
			"With --all-namespaces, the server can skip a namespace that is too large or too slow. " +
			"A warning names it, and formats other than tables exit with 1.\n\n" +
			fmt.Sprintf("In a terminal, up to %d rows without a crash location show a line of the log instead, if you may read it. ", cluster.MaxLogLines) +
			"Pipes, --output, --facts and --watch never show logs. " +
			"A narrow terminal omits columns, and can show the pod instead of the name of the crash.\n\n" +
			"Each format of --output has all crashes of the table, but only tables and --facts merge them into one line. " +
			"A crash with a dump is a CoreDump, and each other one a PodCrash, in a list of the kind List. " +
			"With --watch, the new rows are PodCrashes. " +
			"--field-selector=status.core.state=Stored selects only the dumps, also for --watch. " + facts.Help + "\n\n" +
			"`kubectl coredump info group/NAME` explains a line of --group. " +
			"With --group, --since selects groups, but their numbers cover the whole history. " +
			"With a pod or a field of crashes, list counts only the matching crashes that still exist. " +
			"FIRST and HISTORY still describe the whole group.\n\n" + cluster.NamesHelp,
		Example: "  kubectl coredump list -n shop --since=24h\n" +
			"  kubectl coredump list --field-selector=status.core.state=Stored -o name\n" +
			"  kubectl coredump list checkout -n shop\n" +
			"  kubectl coredump list deployment/checkout -n shop --group -w\n" +
			"  kubectl coredump list -n shop --facts \\\n" +
			"    -o custom-columns=NAME:.metadata.name,GROUP:.status.group\n" +
			"  kubectl coredump list -A --field-selector=spec.signal=SIGSEGV -w",
		ValidArgsFunction: cluster.Complete(a, cluster.WithGroups(cluster.CrashNames)),
		Args:              cli.OptionalArgument,
		PreRunE:           o.validate,
		RunE:              cluster.Run(a, o.run),
	}
	f := cmd.Flags()
	f.BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "list crashes of all namespaces")
	f.BoolVar(&o.all, "all", false, "in a terminal, also list the crashes before the newest ones, which can take minutes")
	o.filter.AddSelector(f)
	f.StringVar(&o.filter.Fields, "field-selector", "",
		"only crashes with these fields, for example spec.podName=checkout,spec.signal=SIGSEGV")
	f.StringVar(&o.since, "since", "",
		"only crashes within this duration (90m, 7d, 1d12h), or since this date (2026-12-23, in UTC) or time (RFC 3339)")
	f.StringVar(&o.sortBy, "sort-by", "time", "sort by time, size, name or pod; with --group by time, count or name")
	f.BoolVar(&o.group, "group", false, "list groups of crashes that probably have the same cause; a table begins with those that crash now")
	f.BoolVar(&o.onlyNew, "new", false, "with --group, only groups that are new")
	f.BoolVar(&o.onlyActive, "active", false, "with --group, only groups that crash now")
	f.BoolVarP(&o.watch, "watch", "w", false, "after the list, print new crashes, or the groups that change, until interrupted")
	o.output.AddFlags(cmd, "wide", "name")
	o.symbols.Add(f)
	cli.CompleteFlag(cmd, "sort-by", append(cli.SortedKeys(cluster.SortKeys), "count"))
	return cmd
}

func (o *options) validate(cmd *cobra.Command, _ []string) error {
	keys := cli.SortedKeys(cluster.SortKeys)
	if o.group {
		keys = cli.SortedKeys(groupOrder)
	} else if o.onlyNew || o.onlyActive {
		return cli.Usagef("--new and --active select groups; add --group")
	}
	o.ownOrder = cmd.Flags().Changed("sort-by")
	if o.watch && o.output.Objects() && o.output.Format != "custom-columns" && !o.streamsGroups() {
		return cli.Usagef("--watch does not support --output=%s; use name or custom-columns, or json with --group", o.output.Format)
	}
	return cli.CheckFlag(cmd, "sort-by", keys)
}

// run prints the crashes or crash groups that the arguments select.
func (o *options) run(ctx context.Context, s *cluster.Session, args []string) (err error) {
	s, gaps := s.WithGaps()
	l := &lister{Session: s, options: *o, gaps: gaps, noted: map[string]bool{}}
	if _, err := cli.ParseSince(l.since, s.Now()); err != nil { // also if the server is unreachable
		return err
	}
	if !l.allNamespaces {
		l.namespace = s.Namespace
	}
	if l.target, err = s.Resolve(ctx, l.namespace, o.filter, args...); err != nil {
		return err
	}
	if err := l.RequirePermissions(ctx, l.namespace, cluster.ListPermission); err != nil {
		return err
	}
	if l.first, err = cli.ParseSince(l.since, s.Now()); err != nil { // the server has sent its time
		return err
	}
	if l.target.Crash == "" {
		l.firstWithoutDump = cmp.Or(l.first, s.Now().Add(-cluster.Recent))
	}
	if l.resolver, err = l.symbols.Open(l.App.ErrOut, l.output.SymbolsFormat()); err != nil {
		return err
	}
	defer l.resolver.Close()
	factsOfCrashes := l.output.Facts && !l.group // short groups lack the counts of nodes
	if !l.output.Objects() || factsOfCrashes {
		l.Session = s.WithoutStacks()
	}
	l.table = newTableWriter(l.App.Out, printers.PrintOptions{
		WithNamespace: l.allNamespaces, Wide: l.output.Format == "wide", NoHeaders: l.output.NoHeaders,
	})
	switch {
	case l.group:
		return l.listGroups(ctx)
	case l.watch:
		return l.watchCrashes(ctx)
	}
	if err := l.listCrashes(ctx); err != nil {
		return err
	}
	return l.reportGaps()
}
