// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const restoreHelp = `restore gives the data of an earlier namespace to the namespace that has its name now. First check that the name still
belongs to the same tenant.

"kubectl coredump admin list" prints the values of NAME/UID, and the clusters. --from-cluster restores each namespace of
a cluster that has another UID here. It needs the code of its dry run, so --yes is not enough. The same applies to data
that another cluster has already inherited. restore first waits while another gc runs.`

// restoreOptions are the flags of the command restore.
type restoreOptions struct {
	confirmation
	cluster  string
	excluded []string
}

func restoreCommand(a *cli.App) *cobra.Command {
	o := &restoreOptions{}
	cmd := &cobra.Command{
		Use:   "restore (NAME/UID... | --from-cluster=UID)",
		Short: "Give recreated namespaces their earlier data",
		Long:  restoreHelp,
		Example: "  kubectl coredump admin restore shop/7f3f6c1e-58a5-4f0a-8a53-0d9c1f0e4b11\n" +
			"  kubectl coredump admin restore --from-cluster=OLD-CLUSTER-UID",
		Args:              o.arguments,
		ValidArgsFunction: cobra.NoFileCompletions, // only the store knows the earlier UIDs
		RunE:              cluster.Run(a, o.restore),
	}
	o.addFlagsWithCode(a, cmd)
	cmd.Flags().StringVar(&o.cluster, "from-cluster", "", "restore the namespaces of the cluster with this `UID`")
	cmd.Flags().StringSliceVar(&o.excluded, "exclude-namespaces", nil, "with --from-cluster, omit the namespaces with these `NAMES`")
	cli.CompleteFlag(cmd, "from-cluster", nil)
	_ = cmd.RegisterFlagCompletionFunc("exclude-namespaces", cluster.CompleteEach(a, cluster.NamespaceNames))
	return cmd
}

func (o *restoreOptions) arguments(cmd *cobra.Command, data []string) error {
	switch fromCluster := cmd.Flags().Changed("from-cluster"); {
	case fromCluster == (len(data) > 0):
		return cli.Usagef("specify either NAME/UID or --from-cluster; kubectl coredump admin list prints both")
	case fromCluster:
		return cmp.Or(clusterUID.check("--from-cluster", o.cluster), namespaceName.check("--exclude-namespaces", o.excluded...))
	case len(o.excluded) > 0:
		return cli.Usagef("--exclude-namespaces requires --from-cluster")
	}
	return nameAndUID.check("argument", data...)
}

func (o *restoreOptions) restore(ctx context.Context, s *cluster.Session, data []string) error {
	args := repeat("--restore-namespace", data...)
	if o.cluster != "" {
		args = slices.Concat(repeat("--restore-cluster", o.cluster), repeat("--exclude-namespaces", o.excluded...))
	}
	return o.run(ctx, s, operation{verb: "restore", args: args, exclusive: true})
}
