// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"text/tabwriter"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
)

// none stands for an empty cell of a table.
const none = "-"

// listing is the operation --list. It changes nothing.
type listing struct{ adminOperation }

func newListing(a *App, opts *options, _ *problems) operation {
	return &listing{App: a, options: opts}
}

func (l *listing) perform(ctx context.Context, bucket storage.Bucket) error {
	cluster, err := l.describeCluster(ctx, l.options)
	if err != nil {
		klog.FromContext(ctx).Info("[coredump] The states are unknown, because the namespaces are unknown", "err", err)
	}
	inv, owners, err := readOwners(ctx, bucket, cluster)
	if err != nil {
		return err
	}
	var rows [][4]string
	listed := map[string]bool{}
	for _, o := range slices.Backward(owners) { // the row without a UID comes last
		data := o.String()
		if o.UID == "" {
			data = o.Name
		}
		// Without the cluster, gc reads no UID of a dump. It is usually that of the records.
		if o.UID != "" || cluster != nil || !listed[o.Name] {
			rows = append(rows, [4]string{data, cmp.Or(o.ClusterUID, none), state(o, cluster), yesOrNo(inv.Holds.Has(o.Name))})
		}
		listed[o.Name] = true
	}
	for _, name := range inv.Holds.Names() {
		if !listed[name] {
			rows = append(rows, [4]string{name, none, none, yesOrNo(true)})
		}
	}
	if len(rows) == 0 {
		l.addMessage("No namespace has data or a hold.")
		return nil
	}
	slices.SortFunc(rows, func(a, b [4]string) int { return cmp.Compare(a[0], b[0]) })
	w := tabwriter.NewWriter(l.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "DATA\tCLUSTER\tSTATE\tHOLD")
	for _, row := range rows {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", row[0], row[1], row[2], row[3])
	}
	return w.Flush()
}

// readOwners lists the bucket, and returns the namespaces that have data. cluster can be nil.
func readOwners(ctx context.Context, bucket storage.Bucket, cluster *retention.Cluster) (*retention.Inventory, []retention.Owner, error) {
	inv, err := retention.Scan(ctx, bucket)
	if err == nil && cluster != nil {
		err = cluster.ReadOrigins(ctx, bucket, inv)
	}
	if err != nil {
		return nil, nil, err
	}
	return inv, cluster.Owners(ctx, bucket, inv), ctx.Err()
}

func state(o retention.Owner, cluster *retention.Cluster) string {
	switch {
	case cluster == nil:
		return "unknown"
	case o.Visible:
		return "visible"
	case o.Deleted:
		return "deleted"
	}
	return "hidden"
}

func yesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
