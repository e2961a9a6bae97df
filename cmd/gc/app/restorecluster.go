// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"

	"example.io/coredump/pkg/storage"
)

// clusterRestore is the operation --restore-cluster.
type clusterRestore struct {
	restore
	excluded []string
}

func newClusterRestore(a *App, opts *options, p *problems) operation {
	if !storage.ValidUID(opts.restoreCluster) {
		p.add("%s: %.200q: must be the UID of a cluster, as in %s", label("restore-cluster"), opts.restoreCluster, label("list"))
	}
	if opts.confirm == "" && !opts.dryRun {
		p.add("%s needs the code of its dry run; check the names with --dry-run, and then pass --confirm", label("restore-cluster"))
	}
	return &clusterRestore{App: a, options: opts, excluded: p.names("exclude-namespaces", opts.excludeNamespaces)}
}

func (r *clusterRestore) perform(ctx context.Context, bucket storage.Bucket) error {
	cluster, err := r.requireCluster(ctx)
	if err != nil {
		return err
	}
	_, owners, err := readOwners(ctx, bucket, cluster)
	if err != nil {
		return err
	}
	replaced, err := cluster.PlanRestore(r.restoreCluster, owners, r.excluded)
	if err != nil {
		return invalidError{fmt.Errorf("%s: %w; correct the name", label("exclude-namespaces"), err)}
	}
	for _, id := range replaced.Deleted {
		fmt.Fprintf(r.Out, "Omitted %s: its cluster has seen its deletion, so it can be an earlier tenant's.\n", id)
	}
	if replaced.DeletionsUnknown {
		r.addMessage("The state of that cluster is missing, so earlier tenants can be among the names.")
	}
	r.ids = replaced.Selected
	if err := r.restoreAll(ctx, bucket, cluster); err != nil {
		return err
	}
	if len(r.ids) == 0 {
		r.reportProblem("The cluster %s has no data to restore for the namespaces of this cluster. Create them first, or see %s.",
			r.restoreCluster, label("list"))
	}
	return nil
}
