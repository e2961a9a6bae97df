// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/words"
)

// restore is the operation --restore-namespace.
type restore struct {
	adminOperation
	ids []retention.NamespaceID
	// given counts the names that have got data, and second those of them that have a first heir.
	given, second int
}

func newRestore(a *App, opts *options, p *problems) operation {
	return &restore{App: a, options: opts, ids: p.namespaceIDs("restore-namespace", opts.restoreNamespace)}
}

func (r *restore) perform(ctx context.Context, bucket storage.Bucket) error {
	cluster, err := r.requireCluster(ctx)
	if err != nil {
		return err
	}
	return r.restoreAll(ctx, bucket, cluster)
}

// restoreAll plans the restores of r.ids, checks the code, and then executes them.
func (r *restore) restoreAll(ctx context.Context, bucket storage.Bucket, cluster *retention.Cluster) error {
	var plan []retention.Restore
	err := r.forEachName(ctx, bucket, r.ids, func(data *retention.NamespaceData) error {
		for _, uid := range data.Requested {
			plan = append(plan, data.PlanRestore(uid, cluster))
		}
		return nil
	})
	if err != nil {
		return err
	}
	code, err := r.confirmation(r.options).CheckRestores(cluster, plan)
	if err != nil {
		return err
	}
	if r.dryRun {
		r.result.Confirm = code
	}
	for _, each := range plan {
		if err := r.restore(ctx, bucket, each); err != nil {
			return err
		}
	}
	if r.second > 0 {
		r.addMessage("Another cluster has already restored %s.", words.Count(r.second, "name"))
	}
	if r.given > 0 {
		r.addChange("%s the data of %s to %s present users.", r.tense("Would give", "Gave"), words.Count(r.given, "name"), itsOrTheir(r.given))
		r.notifyWatches(ctx, bucket)
	}
	return nil
}

// restore executes and prints one restore, or says why not.
func (r *restore) restore(ctx context.Context, bucket storage.Bucket, each retention.Restore) error {
	switch {
	case each.Refusal != nil:
		r.reportProblem("%s is not restored, because %v.", each.Earlier(), each.Refusal)
		return nil
	case !each.GivesData():
		r.addMessage("%s is the namespace that has the name now.", each.Earlier())
		return nil
	case each.Unconfirmed:
		r.reportProblem("%s If the name has the same owner here, restore that UID, or pass the code of a dry run to %s.",
			firstHeir(each), label("restore-namespace"))
		if !r.dryRun {
			return nil
		}
		r.second++
	case len(each.FirstHeirs) > 0:
		fmt.Fprintln(r.Out, firstHeir(each))
		r.second++
	}
	if !r.dryRun {
		if err := each.Execute(ctx, bucket); errors.Is(err, retention.ErrHistoryNotInherited) {
			r.reportProblem("%s is restored, but %v.", each.Earlier(), err)
		} else if err != nil {
			return err
		}
	}
	r.given++
	data := each.Earlier().String()
	for _, uid := range each.Inherited {
		data += " and " + retention.NamespaceID{Name: each.Namespace, UID: uid}.String()
	}
	fmt.Fprintf(r.Out, "%s the data of %s to %s (dumps: %d).\n", r.tense("Would give", "Gave"), data, each.Heir(), each.Dumps)
	return nil
}

func firstHeir(r retention.Restore) string {
	first := r.FirstHeirs[0]
	return fmt.Sprintf("The data of %s was given to %s/%s in the cluster %s.", r.Earlier(), first.Namespace, first.HeirUID, first.ClusterUID)
}

// requireCluster returns the cluster, without which no restore is possible.
func (r *restore) requireCluster(ctx context.Context) (*retention.Cluster, error) {
	cluster, err := r.describeCluster(ctx, r.options)
	if errors.Is(err, rest.ErrNotInCluster) {
		return nil, invalidError{errors.New("a restore needs the namespaces of the cluster; set --kubeconfig")}
	}
	return cluster, err
}
