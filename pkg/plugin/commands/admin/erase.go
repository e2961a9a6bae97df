// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const eraseHelp = `erase removes the dumps, records, logs, programs and history of a namespace now, even if the namespace still exists.

"kubectl coredump admin list" prints the values of NAME/UID. erase refuses a held name, and first waits while another gc
runs. Nodes can still upload for an hour after the namespace's deletion, so repeat the command after that time.`

func eraseCommand(a *cli.App) *cobra.Command {
	var c confirmation
	cmd := &cobra.Command{
		Use:               "erase NAME/UID...",
		Short:             "Remove all data of namespaces",
		Long:              eraseHelp,
		Example:           "  kubectl coredump admin erase shop/7f3f6c1e-58a5-4f0a-8a53-0d9c1f0e4b11",
		Args:              nameAndUID.arguments,
		ValidArgsFunction: cluster.CompleteEach(a, cluster.NamespaceUIDs),
		RunE: cluster.Run(a, func(ctx context.Context, s *cluster.Session, data []string) error {
			return c.run(ctx, s, operation{verb: "erase", args: repeat("--remove-namespace", data...), exclusive: true})
		}),
	}
	c.addFlags(a, cmd)
	return cmd
}
