// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const holdHelp = `hold keeps the data of namespaces as evidence. gc then removes nothing of these names, even at a limit or after the
namespace's deletion. Only "kubectl coredump admin release" ends a hold.

The name _unknown holds the unidentified dumps. hold never asks or waits. If an earlier run of gc can still remove the
data, hold prints the command that stops it, and exits with 1.`

func holdCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:               "hold NAME...",
		Short:             "Keep the data of namespaces as evidence",
		Long:              holdHelp,
		Example:           "  kubectl coredump admin hold shop",
		Args:              namespaceName.arguments,
		ValidArgsFunction: cluster.CompleteEach(a, cluster.NamespaceNames),
		RunE:              cluster.Run(a, hold),
	}
}

func hold(ctx context.Context, s *cluster.Session, names []string) error {
	r, err := newRunner(ctx, s)
	if err != nil {
		return err
	}
	o, err := r.run(ctx, operation{verb: "hold", args: repeat("--hold", names...)})
	if err != nil {
		return err
	}
	if err = o.report(s.App); o.end.ExitCode > gcIncomplete {
		return err
	}
	return cmp.Or(r.checkEarlierRuns(ctx, o.end.FinishedAt.Time), err)
}

// checkEarlierRuns returns an error if a run of gc continues that can have read the holds before a
// time.
func (r *runner) checkEarlierRuns(ctx context.Context, held time.Time) error {
	runs, err := r.otherRuns(ctx)
	if err != nil {
		return fmt.Errorf("check for an earlier run of gc, which could still remove this data: %w", err)
	}
	var earlier []string
	for _, run := range runs {
		if !run.started.After(held) {
			earlier = append(earlier, run.object)
		}
	}
	if earlier == nil {
		return nil
	}
	return fmt.Errorf("an earlier run of gc can still remove this data. To stop it, run:\n  kubectl delete %s %s",
		strings.Join(earlier, " "), r.App.Scope(r.Namespace))
}
