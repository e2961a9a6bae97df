// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const releaseHelp = `release ends the holds of namespaces. It removes no data, but the next run of gc applies the limits again.

First remove "hold: true" from gc's policy file. The hold of another cluster stays if its gc has run within three days.`

func releaseCommand(a *cli.App) *cobra.Command {
	var c confirmation
	cmd := &cobra.Command{
		Use:               "release NAME...",
		Short:             "End the holds of namespaces",
		Long:              releaseHelp,
		Example:           "  kubectl coredump admin release shop",
		Args:              namespaceName.arguments,
		ValidArgsFunction: cluster.CompleteEach(a, cluster.NamespaceNames),
		RunE: cluster.Run(a, func(ctx context.Context, s *cluster.Session, names []string) error {
			return c.run(ctx, s, operation{verb: "release", args: repeat("--release", names...)})
		}),
	}
	c.addFlags(a, cmd)
	return cmd
}
