// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const listHelp = `list prints the NAME/UID of each namespace that has data in the store, and each held name. It changes nothing.

STATE is visible if a namespace of this cluster sees the data, deleted if its own cluster has seen the deletion, and
otherwise hidden. It is unknown if gc cannot list the namespaces, and "-" for a name without a known UID.

restore and erase take the values of DATA, and restore --from-cluster takes a value of CLUSTER.`

func listCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:               "list",
		Short:             "List the namespaces that have data, and the holds",
		Long:              listHelp,
		Example:           "  kubectl coredump admin list",
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: cluster.Run(a, func(ctx context.Context, s *cluster.Session, _ []string) error {
			r, err := newRunner(ctx, s)
			if err != nil {
				return err
			}
			return r.runAndReport(ctx, operation{verb: "list", args: []string{"--list"}, readOnly: true})
		}),
	}
}
