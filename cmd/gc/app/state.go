// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
)

// loadState returns the state of the cluster, or that of runs without one. It returns an error if
// the run must not continue without the state.
func (r *prune) loadState(ctx context.Context, bucket storage.Bucket) (*retention.State, error) {
	uid := ""
	if r.cluster != nil {
		uid = r.cluster.UID
	}
	state, err := retention.LoadState(ctx, bucket, uid)
	if err := r.inventory.CheckState(ctx, uid, err, r.now); err != nil {
		return nil, err
	}
	if err != nil {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to read the state of earlier runs; the delay of 3 days for postponed removals starts again")
	}
	return state, nil
}

// save writes the state, except in a dry run.
func (r *prune) save(ctx context.Context) error {
	if r.dryRun {
		return nil
	}
	err := r.state.Save(ctx)
	r.unsaved = err != nil
	return err
}
