// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"slices"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/words"
)

// release is the operation --release. It removes no data.
type release struct {
	errand
	names []string
	// prune reads the store, and in a dry run plans the next prune.
	prune *run
}

func newRelease(a *App, opts *options, p *problems) operation {
	return &release{App: a, options: opts, names: p.names("release", opts.release), prune: newRun(a, opts, opts.policy(p))}
}

func (r *release) perform(ctx context.Context, bucket storage.Bucket) error {
	prune := r.prune
	if err := prune.read(ctx, bucket); err != nil {
		return err
	}
	running, err := prune.state.OtherClusters(ctx, prune.policy, prune.inventory, prune.now)
	if err != nil {
		return err
	}
	holds := &prune.inventory.Holds
	var released []string
	for _, name := range r.names {
		if prune.policy.Holds[name] {
			r.report("%s stays held, because it has hold: true in gc's policy file. Remove that first.", name)
			continue
		}
		ended, stillHeldBy, err := holds.Release(ctx, bucket, name, running, r.dryRun)
		switch {
		case err != nil:
			return err
		case len(stillHeldBy) > 0:
			r.reportOtherClusters(name, ended, stillHeldBy)
		case ended == 0:
			r.report("%s has no hold. See %s.", name, label("list"))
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
	r.changes("%s %s.", r.tense("Would release", "Released"), enumerate(released))
	if r.dryRun {
		return r.countSelected(ctx, bucket, released)
	}
	return nil
}

// reportOtherClusters reports the running clusters that still hold a name.
func (r *release) reportOtherClusters(name string, ended int, clusters []string) {
	for _, uid := range clusters {
		r.report("%s stays held by the cluster %s. Release it there. If that cluster no longer exists, delete %s from the store, "+
			"and repeat the command.", name, uid, retention.StateKey(uid))
	}
	if ended > 0 {
		r.changes("%s %s of %s.", r.tense("Would end", "Ended"), words.Count(ended, "other hold"), name)
	}
}

// countSelected says how many dumps of the names the limits select without their holds.
func (r *release) countSelected(ctx context.Context, bucket storage.Bucket, names []string) error {
	if err := r.prune.decide(ctx); err != nil {
		return err
	}
	r.prune.saveMissingNamespaces(ctx) // only in memory
	if err := r.prune.makePlan(ctx, bucket); err != nil {
		return err
	}
	n := countDumps(slices.DeleteFunc(r.prune.plan.Actions, func(a retention.Action) bool {
		return !slices.Contains(names, a.Key().Namespace)
	}))
	if r.prune.policy.AgesUnknown {
		r.report("The clocks differ, so the number of selected dumps omits those that are too old.")
	}
	r.says("The limits then select %s of %s dumps.", words.Number(n), itsOrTheir(len(names)))
	return nil
}
