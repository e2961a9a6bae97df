// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/words"
)

const deleteHelp = `delete removes crashes with their dumps and logs now, for example because they contain a secret. It then prints what
can remain.

A pod, a workload, a crash group or a selector means all its crashes, heap dumps and collected files. One crash includes
the heap dump of its own run. An unidentified dump has the name _unknown/NODE.unknown.ID. With --yes, a NAME must have
its kind, as in pod/checkout, unless it names one crash or dump.

The dry run lists the names from the API, and needs no Job. delete removes exactly these names, and refuses a held
namespace. Stop a crash loop first. A node can delay its last record for 30 minutes, so repeat the command after that.`

// namesPerJob keeps a Job with the longest names below the size limit of etcd.
const namesPerJob = 2000

// deleteOptions are the flags of the command delete.
type deleteOptions struct {
	confirmation
	filter cluster.Filter
}

func deleteCommand(a *cli.App) *cobra.Command {
	o := &deleteOptions{}
	cmd := &cobra.Command{
		Use:   "delete (NAME | --selector=LABELS)",
		Short: "Remove a crash, or all crashes of a pod, group or workload",
		Long:  deleteHelp + "\n\n" + cluster.NamesHelp,
		Example: "  kubectl coredump admin delete checkout.app.20261121t041500z-0123456789 -n shop\n" +
			"  kubectl coredump admin delete deployment/pay -n shop\n" +
			"  kubectl coredump admin delete -l app=pay -n shop --dry-run",
		Args:              o.arguments,
		ValidArgsFunction: cluster.Complete(a, cluster.WithGroups(cluster.CrashNames)),
		RunE:              cluster.Run(a, o.delete),
	}
	o.addFlags(a, cmd)
	o.filter.AddSelector(cmd.Flags())
	return cmd
}

func (o *deleteOptions) arguments(cmd *cobra.Command, args []string) error {
	switch err := cli.OneArgument(cmd, args); {
	case err != nil || len(args) == 0:
		return err
	case cmd.Flags().Changed("selector"):
		return cli.Usagef("specify either a name or --selector")
	case o.yes && !strings.Contains(args[0], "/") && cluster.CrashName(args[0]) == "":
		return cli.Usagef("with --yes, %q needs its kind, such as pod/, deployment/ or group/", args[0])
	}
	return nil
}

func (o *deleteOptions) delete(ctx context.Context, s *cluster.Session, args []string) error {
	names, subject, err := o.find(ctx, s, args)
	if err != nil {
		return err
	}
	message := "Would delete " + subject + "."
	if o.dryRun {
		return printLines(s.App, append(names, message))
	}
	r, err := newRunner(ctx, s)
	if err == nil && o.asks() {
		if err = printLines(s.App, names); err == nil {
			err = ask(ctx, s.App, message)
		}
	}
	if err != nil {
		return err
	}
	return r.removeCrashes(ctx, names)
}

// find returns valid names of the form NAMESPACE/NAME, at least one, and words that describe them.
func (o *deleteOptions) find(ctx context.Context, s *cluster.Session, args []string) (names []string, subject string, _ error) {
	if name, unidentified := strings.CutPrefix(cmp.Or(args...), storage.UnknownNamespace+"/"); unidentified {
		if _, err := storage.ParseName(storage.UnknownNamespace, name); err != nil {
			return nil, "", cli.Usagef("%w", err)
		}
		return args, "this unidentified dump, if it exists", nil
	}
	t, err := s.Resolve(ctx, s.Namespace, o.filter, args...)
	if err != nil {
		return nil, "", err
	}
	if pod, generated := strings.CutPrefix(t.Workload, "pod/"); generated && o.yes { // not all pods with that prefix
		t.Pod, t.Workload = pod, ""
	}
	records, err := s.AllRecords(ctx, t)
	if err != nil {
		return nil, "", fmt.Errorf("find the records of %s: %w", &t, err)
	}
	for _, r := range records {
		if _, err := storage.ParseName(s.Namespace, r.Name); err != nil {
			return nil, "", fmt.Errorf("server returned an invalid name: %w", err)
		}
		names = append(names, s.Namespace+"/"+r.Name)
	}
	where := cli.Line(t.String()) + " in namespace " + s.Namespace
	if names == nil {
		return nil, "", cli.NotFoundf("%s has no stored crashes or dumps", where)
	}
	return names, words.Count(len(names), "record") + " of " + where + ", including dumps and logs", nil
}

// removeCrashes runs as many Jobs as the names need. If gc refuses the names of one Job, it
// continues with the next.
func (r *runner) removeCrashes(ctx context.Context, names []string) (refused error) {
	for batch := range slices.Chunk(names, namesPerJob) {
		o, err := r.run(ctx, operation{verb: "delete", args: repeat("--remove-crash", batch...)})
		if err != nil {
			return err
		}
		if err = o.report(r.App); err != nil && !o.refused() {
			return err
		}
		refused = cmp.Or(refused, err)
	}
	return refused
}

func printLines(a *cli.App, lines []string) error {
	return a.Print(func(w io.Writer) { fmt.Fprintln(w, strings.Join(lines, "\n")) })
}
