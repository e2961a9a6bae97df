// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
)

// none stands for an empty cell of a table.
const none = "-"

// listing is the operation --list. It changes nothing.
type listing struct {
	adminOperation
	// configured contains the holds of --config, which no run may have saved yet.
	configured map[string]bool
}

func newListing(a *App, opts *options, p *problems) operation {
	return &listing{App: a, options: opts, configured: opts.configuredHolds(p)}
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
	// These names get a row without a UID, unless they have an owner.
	others := inv.Names()
	delete(others, storage.UnknownNamespace)
	maps.Copy(others, l.configured)
	for _, name := range inv.Holds.Names() {
		others[name] = true
	}
	var rows [][4]string
	for _, o := range owners {
		rows = append(rows, [4]string{strings.TrimSuffix(o.String(), "/"), cmp.Or(o.ClusterUID, none), state(o, cluster), l.hold(inv, o.Name)})
		delete(others, o.Name)
	}
	for name := range others {
		rows = append(rows, [4]string{name, none, none, l.hold(inv, name)})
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

func (l *listing) hold(inv *retention.Inventory, name string) string {
	switch {
	case inv.Holds.Has(name):
		return "yes"
	case l.configured[name]:
		return "unsaved"
	}
	return "no"
}
