// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"slices"
	"time"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/words"
)

// release is the operation --release. It removes no data.
type release struct {
	adminOperation
	names []string
	// next reads the store, and in a dry run plans the next prune.
	next *prune
}

func newRelease(a *App, opts *options, p *problems) operation {
	return &release{App: a, options: opts, names: p.names("release", opts.release), next: newPrune(a, opts, opts.policy(p))}
}

func (r *release) perform(ctx context.Context, bucket storage.Bucket) error {
	next := r.next
	if err := next.read(ctx, bucket); err != nil {
		return err
	}
	running, err := next.state.OtherClusters(ctx, next.policy, next.inventory, next.now)
	if err != nil {
		return err
	}
	holds := &next.inventory.Holds
	var released []string
	for _, name := range r.names {
		if next.policy.Holds[name] {
			r.reportProblem("%s stays held, because it has hold: true in gc's policy file. Remove that first.", name)
			continue
		}
		ended, stillHeldBy, err := holds.Release(ctx, bucket, name, running, r.dryRun)
		switch {
		case err != nil:
			return err
		case len(stillHeldBy) > 0:
			r.reportOtherClusters(name, ended, stillHeldBy)
		case ended == 0:
			r.reportProblem("%s has no hold. See %s.", name, label("list"))
		default:
			released = append(released, name)
		}
	}
	if !r.dryRun {
		r.result.SetHolds(holds.Names())
	}
	if len(released) == 0 {
		return nil
	}
	r.addChange("%s %s.", r.tense("Would release", "Released"), enumerate(released))
	if r.dryRun {
		return r.countSelected(ctx, bucket, released)
	}
	return nil
}

// reportOtherClusters reports the running clusters that still hold a name.
func (r *release) reportOtherClusters(name string, ended int, clusters []string) {
	for _, uid := range clusters {
		if r.next.cluster == nil {
			r.reportProblem("%s stays held by the cluster %s. gc cannot list the namespaces, so it does not know whether that "+
				"is its own cluster. Repeat the command, or set --kubeconfig.", name, uid)
		} else {
			r.reportProblem("%s stays held by the cluster %s. Release it there. If that cluster no longer exists, "+
				"delete %s from the store.", name, uid, retention.HoldKey(name, uid))
		}
	}
	if ended > 0 {
		r.addChange("%s %s of %s.", r.tense("Would end", "Ended"), words.Count(ended, "other hold"), name)
	}
}

// countSelected says how many dumps of the names the limits select without their holds.
func (r *release) countSelected(ctx context.Context, bucket storage.Bucket, names []string) error {
	if err := r.next.decide(ctx); err != nil {
		return err
	}
	r.next.saveMissingNamespaces(ctx) // only in memory
	if err := r.next.makePlan(ctx, bucket); err != nil {
		return err
	}
	n := countDumps(slices.DeleteFunc(r.next.plan.Actions, func(a retention.Action) bool {
		return !slices.Contains(names, a.Key().Namespace)
	}))
	if r.next.policy.AgesUnknown {
		r.reportProblem("The clocks differ, so the number of selected dumps omits those that are too old.")
	}
	r.addMessage("The limits then select %s of %s dumps.", words.Number(n), itsOrTheir(len(names)))
	r.addDeletions(ctx, bucket, names)
	return nil
}

// addDeletions says when gc removes the data of the deleted namespaces with the names.
func (r *release) addDeletions(ctx context.Context, bucket storage.Bucket, names []string) {
	next := r.next
	if !next.hasOrigins {
		return
	}
	for _, o := range next.cluster.Owners(ctx, bucket, next.inventory) {
		if t := next.cluster.EarliestRemoval(next.policy, o.NamespaceID); t.After(next.now) && slices.Contains(names, o.Name) {
			r.addMessage("%s is deleted, so all its data goes on %s.", o.NamespaceID, t.UTC().Format(time.DateOnly))
		}
	}
}
