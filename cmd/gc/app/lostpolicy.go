// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"slices"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
)

// mayHaveLostLimits reports whether the file for --config is empty, as after a failed template or a
// Helm upgrade without the limits, and --force does not confirm that.
func (r *run) mayHaveLostLimits() bool { return r.policyFileEmpty && !r.force }

// saveLimits saves the limits of the file for --config, for lostPolicy in later runs.
func (r *run) saveLimits(ctx context.Context, bucket storage.Bucket) {
	if r.policyFile == "" || r.dryRun || r.mayHaveLostLimits() {
		return
	}
	saved := retention.SavedLimits{Bucket: bucket, ClusterName: r.clusterName}
	if err := saved.Save(ctx, r.policy.Namespaces); err != nil {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to save the limits of namespaces; later runs may not notice if the file for --config becomes empty")
	}
}

// lostPolicy returns the policy with the limits that the file for --config had before it became
// empty. If they cannot be read, it returns a policy that removes nothing.
func (r *run) lostPolicy(ctx context.Context, bucket storage.Bucket) (before retention.Policy, lost bool) {
	if !r.mayHaveLostLimits() {
		return before, false
	}
	limits, err := retention.SavedLimits{Bucket: bucket, ClusterName: r.clusterName}.Load(ctx)
	// Early releases did not need the permission, and some stores deny access to a missing object.
	if err != nil && !lacksPermission(err) {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to read whether the empty file for --config had limits before; postponing the removal of dumps")
		return before, true
	}
	before = r.policy
	before.Namespaces = limits
	return before, len(limits) > 0
}

// waitsForLimits reports whether a plan postpones removals because of lostPolicy.
func waitsForLimits(p *retention.Plan) bool {
	return slices.ContainsFunc(p.Postponed, func(a retention.Action) bool { return a.Distrusted })
}

// lacksPermission reports whether the store accepts the credentials, but denies a request.
func lacksPermission(err error) bool {
	return errors.Is(err, storage.ErrDenied) && !errors.Is(err, storage.ErrCredentials)
}
