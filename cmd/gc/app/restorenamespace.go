// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

// restoreNamespaces restores the values of --restore-namespace; see eachNamespace.
func (a *App) restoreNamespaces(ctx context.Context, opts *options, code *int) error {
	var cluster *retention.Cluster
	return a.eachNamespace(ctx, opts, "--restore-namespace", opts.restoreNamespace, code, func(ctx context.Context, t *target) (err error) {
		if cluster == nil {
			if cluster, err = a.describeCluster(ctx, opts.kubeconfig); err != nil {
				return err
			}
		}
		grant := storage.Grant{Namespace: t.name, EarlierUID: t.uid, HeirUID: cluster.Namespaces[t.name].UID, ClusterUID: cluster.UID}
		if err := t.checkRestore(grant, opts.force); err != nil {
			return err
		}
		if grant.HeirUID == t.uid {
			fmt.Fprintf(a.Out, "%s is the namespace that has the name now.\n", t)
			return nil
		}
		verb := "Would give"
		if !opts.dryRun {
			if err := t.restore(ctx, grant); err != nil {
				return err
			}
			verb = "Gave"
		}
		fmt.Fprintf(a.Out, "%s the data of %s to %s/%s (dumps: %d).\n", verb, t, t.name, grant.HeirUID, t.data.Dumps(t.uid))
		return nil
	})
}

// checkRestore returns a valueError if the grant can give the data to another tenant. A UID gets
// only one heir, so a Job that runs again gives nothing to a later owner of the name.
func (t *target) checkRestore(grant storage.Grant, force bool) error {
	switch {
	case grant.HeirUID == "":
		return valueError("not restored, because the namespace does not exist; create it first")
	case len(t.named) > 1:
		return valueError("not restored, because the command has several UIDs of this name, which can be different tenants; restore one at a time")
	case grant.HeirUID == t.uid || t.grants.Inherited(t.name, grant.HeirUID).Contains(t.uid):
		return nil
	}
	earlier := t.grants.Of(t.name, t.uid)
	if i := slices.IndexFunc(earlier, func(g storage.Grant) bool { return g.ClusterUID == grant.ClusterUID }); i >= 0 {
		return valueError(fmt.Sprintf("not restored, because its data was given to %s/%s in this cluster; "+
			"if the name still has the same owner, restore that UID", t.name, earlier[i].HeirUID))
	}
	if len(earlier) > 0 && !force {
		return valueError(fmt.Sprintf("not restored, because its data was given to %s/%s in the cluster %s; "+
			"if the name has the same owner here, restore that UID, or use --force", t.name, earlier[0].HeirUID, earlier[0].ClusterUID))
	}
	return nil
}

// restore saves the grant, and one for each UID that t has inherited. It then adds the history. The
// grant of t comes first, so that an interrupted restore cannot get a second heir.
func (t *target) restore(ctx context.Context, grant storage.Grant) error {
	for _, uid := range slices.AppendSeq([]string{t.uid}, t.grants.Inherited(t.name, t.uid).All()) {
		each := grant
		if each.EarlierUID = uid; uid != grant.HeirUID {
			if err := each.Save(ctx, t.bucket); err != nil {
				return err
			}
		}
	}
	err := history.Inherit(ctx, t.bucket, grant)
	if errors.Is(err, storage.ErrCorrupt) || errors.Is(err, storage.ErrTooManyCrashes) || errors.Is(err, storage.ErrInvalid) {
		return valueError("restored, but its groups do not count the earlier crashes: " + err.Error())
	}
	return err
}
