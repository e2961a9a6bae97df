// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/triage"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/words"
)

// arguments allows one name, or none. An empty selector is an error like an empty name, because it
// is usually a variable that a script has not set.
func (o *options) arguments(cmd *cobra.Command, args []string) error {
	named := len(args) > 0 || cmd.Flags().Changed("selector")
	if named && o.allNamespaces {
		return cli.Usagef("--all-namespaces cannot be combined with a name or --selector")
	} else if named {
		return cli.OneArgument(cmd, args)
	}
	return nil
}

// overview prints what fails now in the namespace, or in all.
func (o *options) overview(ctx context.Context, s *cluster.Session) error {
	namespace := s.Namespace
	switch {
	case o.filter.Container+o.filter.UID != "":
		return cli.Usagef("--container and --uid need a pod, a crash, a workload or --selector")
	case o.all:
		return cli.Usagef("--all needs a pod, a crash, a workload or --selector; -A shows all namespaces")
	case o.allNamespaces:
		namespace = ""
	case !storage.ValidNamespace(namespace):
		return cli.Usagef("invalid namespace %q", namespace)
	}
	overview, err := triage.Read(ctx, s, namespace)
	if err != nil {
		if overview != nil && overview.LastDay != nil && overview.LastDay.Groups > 0 {
			fmt.Fprint(s.App.ErrOut, lastDay(s.App, overview))
		}
		if code := cli.ExitCode(ctx, err); code != cli.ExitForbidden && code != cli.ExitInterrupted {
			return cli.Errorf(cli.ExitIncomplete, "%w", err)
		}
		return err
	}
	if o.output.Objects() {
		if err := o.output.Print(s.App.Out, overview); err != nil || overview.Skipped == nil {
			return err
		}
		return cli.Errorf(cli.ExitOther, "the server has skipped the records of %s", words.Count(len(overview.Skipped), "namespace"))
	}
	return s.App.Print(func(w io.Writer) {
		for _, line := range overview.Lines(s.Now()) {
			fmt.Fprintln(w, line)
		}
		fmt.Fprint(w, cli.Enclose("\n", moreCommand(s.App, overview)+lastDay(s.App, overview), ""))
	})
}

// moreCommand returns a line with the command for the first failure, or "".
func moreCommand(a *cli.App, o *triage.Overview) string {
	for _, n := range o.Namespaces {
		for _, f := range n.Failures {
			if f.Status == triage.Failing && cluster.IsWorkloadName(f.Workload) {
				return fmt.Sprintf("More: kubectl coredump info %s %s\n", f.Workload, a.Scope(f.Namespace))
			}
		}
	}
	return ""
}

// lastDay returns a line about the records of the last day, or "" if they are unknown. Below a
// failure, their absence is not worth a line.
func lastDay(a *cli.App, o *triage.Overview) string {
	switch {
	case o.LastDay == nil, o.LastDay.Groups == 0 && o.Failing > 0:
		return ""
	case o.LastDay.Groups == 0:
		return "No crash is recorded for the last day.\n"
	}
	scope := "-A" + a.ClusterFlags()
	if o.Namespace != "" {
		scope = a.Scope(o.Namespace)
	}
	return fmt.Sprintf("%s crashed in the last day: kubectl coredump list --group %s\n", words.Count(o.LastDay.Workloads, "workload"), scope)
}
