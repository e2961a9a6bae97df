// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const pruneHelp = `prune runs gc now, which removes the data beyond the limits. It first waits while another gc runs.

Most lowered limits wait for three days, and gc postpones a large removal. The dry run shows both, and prints a code. If you
agree, or pass that code with --confirm, they apply at once. The code expires after the next day in UTC, or when a limit
or a hold changes. --yes confirms nothing, so it works like a scheduled run.`

func pruneCommand(a *cli.App) *cobra.Command {
	var c confirmation
	cmd := &cobra.Command{
		Use:   "prune",
		Short: "Run gc now, or confirm a lowered limit",
		Long:  pruneHelp,
		Example: "  kubectl coredump admin prune\n" +
			"  kubectl coredump admin prune --dry-run\n" +
			"  kubectl coredump admin prune --confirm=3f9a1c2e71b04d55",
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: cluster.Run(a, func(ctx context.Context, s *cluster.Session, _ []string) error {
			return c.run(ctx, s, operation{verb: "prune", exclusive: true, owned: true})
		}),
	}
	c.addFlagsWithCode(a, cmd)
	return cmd
}
