// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

// updateHistories adds new crashes to the histories of the namespaces. Without the permission to do
// so, gc keeps the crash records until --max-crash-age.
func (r *run) updateHistories(
	ctx context.Context, bucket storage.Bucket, policy retention.Policy, cluster *retention.Cluster, now time.Time,
) error {
	h := &r.histories
	*h = retention.Histories{Bucket: bucket, Cluster: cluster, Policy: policy, Limits: history.Limits{MaxCrashes: history.MaxCrashes}, DryRun: r.dryRun}
	if !r.policy.AgesUnknown {
		h.Limits.Now = now
		h.Limits.MaxAge = r.policy.MaxCrashAge
	}
	if cluster == nil {
		return nil
	}
	failed, err := h.Update(ctx, r.inventory)
	return r.reportHistories(ctx, failed, err)
}

// reportHistories handles the result of an update. It returns an error if the run must end.
func (r *run) reportHistories(ctx context.Context, failed int, err error) error {
	if n := r.histories.Unreached; n > 0 {
		klog.FromContext(ctx).Info("[coredump] Left the crash records of some namespaces to the next run, because of --timeout", "namespaces", n)
	}
	if failed > 0 {
		r.skipped = append(r.skipped, retention.RuleInHistory)
	}
	if lacksPermission(err) {
		klog.FromContext(ctx).Info("[coredump] Some crashes are not added to the history, because gc has no permission to read records or to write objects below _gc/ in the store; on Amazon S3, allow s3:GetObject and s3:PutObject",
			"err", err)
		return nil
	}
	return err
}
