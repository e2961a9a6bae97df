// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

const (
	// clockTolerance is the difference between the clocks of the store and of this machine above
	// which gc logs it.
	clockTolerance = time.Minute
	// maxClockDifference is the difference above which gc removes nothing by age.
	maxClockDifference = time.Hour
)

// clock returns the time to which ages refer. This is the time of the store, which also dates the
// objects.
//
// If it differs from the local time by more than maxClockDifference, one of them is wrong. clock
// then sets AgesUnknown in the policy, and returns the later time, so that no delay of postponed
// removals appears to begin in the future. It does the same if the time of the store is unknown.
func (r *prune) clock(ctx context.Context, b storage.Bucket) time.Time {
	local := r.Now()
	now, err := b.ServerTime(ctx)
	if err != nil && r.dryRun { // such as a read-only file system; a dry run removes nothing
		klog.FromContext(ctx).Info("Store time unavailable; using local clock", "err", err)
		return local
	}
	d := local.Sub(now).Abs()
	if err == nil && d > maxClockDifference {
		err = fmt.Errorf("the clocks of the store (%s) and of this machine (%s) differ by %v",
			now.Format(time.RFC3339), local.Format(time.RFC3339), d.Round(time.Second))
	}
	if err != nil {
		r.policy.AgesUnknown = true
		r.skip(ctx, err, r.policy.AgeRules()...)
		if local.After(now) {
			now = local
		}
	} else if d > clockTolerance {
		klog.FromContext(ctx).Info("[coredump] Local clock differs from the clock of the object store; computing the age of dumps with the latter",
			"local", local, "store", now, "difference", d)
	}
	return now
}
