// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"slices"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
)

// postpone delays removals if they exceed the limit or are distrusted, and logs them. state is nil
// if the cluster is unknown.
func (r *run) postpone(ctx context.Context, bucket storage.Bucket, state *retention.State) {
	if r.force {
		return
	}
	if state == nil {
		var err error
		if state, err = retention.LoadState(ctx, bucket, ""); err != nil {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to read the state of earlier runs; the delay of 3 days for postponed removals starts again")
		}
	}
	before := state.Postponed
	if r.policy.AgesUnknown {
		before = nil // the elapsed part of the delay is unknown
	}
	postponed := r.plan.Postpone(r.inventory, r.maxDeletePercent, before)
	var err error
	if postponed != nil || state.Postponed != nil {
		state.Postponed = postponed
		if err = r.save(ctx, state); err != nil {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to save the state for later runs; the next run may postpone the same removals for 3 days again")
		}
	}
	if waitsForLimits(r.plan) {
		klog.FromContext(ctx).Error(nil, "[coredump] Postponed removals, because the file for --config has become empty; restore its limits, or write 'namespaces: {}' into it",
			"path", r.policyFile, "until", r.plan.PostponedUntil)
	}
	// Early releases did not need this permission. Without it, the delay would never end.
	if lacksPermission(err) && before == nil && !r.policy.AgesUnknown && exceedsPercent(r.plan) && !waitsForLimits(r.plan) {
		r.plan.RemoveSome(r.inventory, r.maxDeletePercent)
		klog.FromContext(ctx).Error(nil, "[coredump] Each run removes at most --max-delete-percent, because gc has no permission to write objects below _gc/ in the store; on Amazon S3, allow s3:PutObject",
			"percent", r.maxDeletePercent)
	}
	n := sum(retention.CountByRule(r.plan.Postponed))
	crashes := retention.CountCrashes(r.plan.Crashes.Postponed)
	if exceedsPercent(r.plan) {
		klog.FromContext(ctx).Error(nil, "[coredump] Postponed removals, because the rules select more dumps or crash records than --max-delete-percent allows; check the rules, or use --force to remove them now",
			"dumps", n.N, "bytes", n.Bytes, "crashRecords", crashes.N, "percent", r.maxDeletePercent,
			"byRule", byRule(retention.CountByRule(r.plan.Postponed)), "until", r.plan.PostponedUntil)
	}
}

// exceedsPercent reports whether a plan postpones some removals only because they are too many.
func exceedsPercent(p *retention.Plan) bool {
	return len(p.Crashes.Postponed) > 0 || slices.ContainsFunc(p.Postponed, func(a retention.Action) bool { return !a.Distrusted })
}

// save writes the state, except in a dry run.
func (r *run) save(ctx context.Context, state *retention.State) error {
	if r.dryRun {
		return nil
	}
	return state.Save(ctx)
}
