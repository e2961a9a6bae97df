// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
)

// execute executes a plan, except in a dry run.
func (r *run) execute(ctx context.Context, bucket storage.Bucket, p *retention.Plan) error {
	if r.dryRun {
		return nil
	}
	return r.result.Execute(ctx, bucket, p)
}

// sweep executes the plan for a large inventory, and then handles the crash records.
func (r *run) sweep(ctx context.Context, bucket storage.Bucket, state *retention.State) error {
	first, last := r.plan.SplitAtSweep()
	if err := r.execute(ctx, bucket, &retention.Plan{Policy: r.policy, Actions: first}); err != nil {
		return err
	}
	rest := &retention.Plan{Policy: r.policy, Now: r.plan.Now, KeptBytes: r.plan.KeptBytes}
	s := retention.Sweep{Histories: &r.histories, Plan: rest, Result: &r.result, Next: state.NextSweep}
	failed, err := s.Run(ctx, r.inventory)
	if err := r.reportHistories(ctx, failed, err); err != nil {
		return err
	}
	if s.Next != state.NextSweep {
		state.NextSweep = s.Next
		if err := r.save(ctx, state); err != nil {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to save the state for later runs; the next run begins with the same crash records")
		}
	}
	r.postpone(ctx, rest, state, &state.PostponedSweep)
	r.plan.Crashes = rest.Crashes
	r.plan.Logs = rest.Logs
	rest.Actions = last
	return r.execute(ctx, bucket, rest)
}
