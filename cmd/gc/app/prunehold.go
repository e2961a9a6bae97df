// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"maps"
	"slices"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
)

// holdProblems describes the configured holds that a prune has not saved. They still apply.
type holdProblems struct {
	// unknown contains the names that have neither a namespace nor data.
	unknown []string
	err     error
}

// saveHolds saves the holds of the file for --config in the store.
func (r *prune) saveHolds(ctx context.Context, bucket storage.Bucket, configured map[string]bool) {
	for _, name := range slices.Sorted(maps.Keys(configured)) {
		_, err := r.inventory.Holds.Place(ctx, bucket, name, r.cluster, r.dryRun)
		if !errors.Is(err, retention.ErrUnknownName) {
			r.holds.err = errors.Join(r.holds.err, err)
		} else if r.cluster != nil { // otherwise the namespace can exist
			r.holds.unknown = append(r.holds.unknown, name)
		}
	}
}

// logHolds logs the holds that the store has, and what an administrator must do about the others.
// Call it at the end of the run, like logHigherLimits.
func (r *prune) logHolds(ctx context.Context) {
	log := klog.FromContext(ctx)
	for _, name := range r.inventory.Holds.Names() {
		log.Info("[coredump] A hold is in force", "hold", name, "bytes", r.plan.KeptBytes[name])
	}
	if r.plan.HoldsExceedHalf() {
		log.Error(nil, "[coredump] Held dumps take more than half of --max-bytes, so the store can exceed it; "+
			"enlarge the store and that limit, or stop the capture in these namespaces",
			"heldBytes", r.plan.HeldBytes, "maxBytes", r.policy.MaxTotalBytes)
	}
	if len(r.holds.unknown) > 0 {
		log.Error(nil, "[coredump] A new hold is not saved, because its name has no namespace and no data; correct the name",
			"namespaces", r.holds.unknown)
	}
	if r.holds.err != nil {
		log.Error(r.holds.err, "[coredump] Failed to save a hold in the store; the next run tries again")
	}
}
