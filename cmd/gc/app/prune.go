// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
)

// prune is the operation that applies the limits.
type prune struct {
	*App
	*options
	// policy has the limits of the flags and the file, and after decide those that apply.
	policy   retention.Policy
	decision retention.Decision
	holds    holdProblems
	// now is the time to which ages refer.
	now   time.Time
	state *retention.State
	// cluster is nil if it is unknown. hasOrigins is true if its ReadOrigins has succeeded.
	cluster    *retention.Cluster
	hasOrigins bool
	// hidden contains the existing namespaces with data that they cannot see. It is nil if that is
	// unknown.
	hidden map[string]bool
	// scanned is true if inventory describes the bucket.
	scanned bool
	// unsaved is true if the last attempt to save the state has failed.
	unsaved bool

	started   time.Time
	inventory *retention.Inventory
	plan      *retention.Plan
	sweep     retention.Sweep
	result    retention.Result
	skipped   []retention.Rule
	// removalDenied is true if gc may not remove the journals. That shows a wrong policy of the
	// store before the first dump expires.
	removalDenied bool
	// metricsLost is true if the metrics were not delivered.
	metricsLost bool
	code        int
}

func newPrune(a *App, opts *options, policy retention.Policy) *prune {
	return &prune{
		App: a, options: opts, policy: policy, started: time.Now(), skipped: []retention.Rule{},
		inventory: &retention.Inventory{}, plan: &retention.Plan{Policy: policy},
	}
}

// perform plans and executes the removals. In a dry run, it prints the plan instead.
func (r *prune) perform(ctx context.Context, bucket storage.Bucket) error {
	if err := r.read(ctx, bucket); err != nil {
		return err
	}
	r.logUnusedLimits(ctx)
	if r.policy.UnfinishedUploadGrace > 0 && !r.policy.AgesUnknown {
		if err := r.inventory.ScanUploads(ctx, bucket); err != nil {
			r.skip(ctx, err, retention.RuleUnfinishedUpload)
		}
	}
	configured := r.policy.Holds
	if err := r.decide(ctx); err != nil {
		return err
	}
	r.saveHolds(ctx, bucket, configured)
	r.saveMissingNamespaces(ctx)
	r.logHiddenData(ctx, bucket)
	if err := r.makePlan(ctx, bucket); err != nil {
		return err
	}
	r.sweep = r.newSweep(bucket)
	if err := r.remove(ctx, bucket); err != nil {
		return err
	}
	if r.dryRun {
		return printPlan(r.Out, r.plan)
	}
	if err := journal.Clear(ctx, bucket); err != nil {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to remove the journals of new records; clients that watch receive deletions later")
		r.removalDenied = errors.Is(err, storage.ErrDenied)
	}
	return nil
}

// read reads the time, the content of the bucket, the cluster and the state. It changes nothing.
func (r *prune) read(ctx context.Context, bucket storage.Bucket) error {
	r.now = r.clock(ctx, bucket)
	inventory, err := retention.Scan(ctx, bucket)
	if err != nil {
		return err
	}
	r.inventory, r.scanned = inventory, true
	r.cluster = r.readCluster(ctx)
	if r.state, err = r.loadState(ctx, bucket); err != nil {
		return err
	}
	r.hasOrigins = r.readOrigins(ctx, bucket)
	return nil
}

// finish delivers the metrics, and ends the log with one line that summarizes the run. A dry run
// then prints what to confirm.
func (r *prune) finish(ctx context.Context, err error) outcome {
	if waits, others := r.shortfalls(); err != nil {
		r.code = failureCode(ctx)
	} else if len(waits)+len(others) > 0 {
		r.code = exitIncomplete
	}
	if !r.dryRun {
		// A stopped run delivers its metrics too.
		if metricsErr := r.deliverMetrics(context.WithoutCancel(ctx)); metricsErr != nil {
			klog.FromContext(ctx).Error(metricsErr, "Failed to write or push the metrics of this run")
			r.metricsLost, r.code = true, max(r.code, exitIncomplete)
		}
	}
	r.logHigherLimits(ctx)
	r.logHolds(ctx)
	r.logSummary(ctx, err)
	result := r.describe(err)
	if result.Confirm != "" {
		r.printConfirmable()
		printCode(r.Out, result.Confirm)
	}
	if result.Proceed {
		fmt.Fprintln(r.Out, result.Message)
	}
	return outcome{result, r.code}
}

// skip logs rules that this run cannot apply.
func (r *prune) skip(ctx context.Context, err error, rules ...retention.Rule) {
	klog.FromContext(ctx).Error(err, "[coredump] Skipped some retention rules because of an error; all other rules apply",
		"rules", rules)
	r.skipped = append(r.skipped, rules...)
}
