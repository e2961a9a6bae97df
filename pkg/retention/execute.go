// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"sync"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

// batch is the number of dumps that are removed together: with one request for the records, and one
// or two for the other objects. If the process is killed, at most this many dumps lose their record
// but keep other objects.
const batch = 500

// Result is the result of an executed plan.
type Result struct {
	// Removed and Failed count the successful and the failed actions.
	Removed, Failed map[Rule]Count
	// RemovedDumps is the number of Removed that are not modules or unfinished uploads.
	RemovedDumps int
	// RemovedCrashes and FailedCrashes count crash records. FailedCrashes also counts histories.
	RemovedCrashes, FailedCrashes Count
	// RemovedLogs is the number of logs that were removed, with or without their record.
	RemovedLogs int
	// FailedLogs counts the failed removals of Plan.Logs.
	FailedLogs Count
	// Thinned is the number of RemovedCrashes that RuleMaxRecordsPerGroup has selected.
	Thinned int
	// Skipped is the number of incomplete dumps and modules that have changed since the bucket was
	// listed.
	Skipped int
}

// Execute removes the dumps, modules and uploads of the plan. Complete dumps are removed in the
// order of Plan.Actions, in batches, the records of a batch first. If Execute is interrupted, only
// bodies and contexts without a record can remain. A later plan contains them.
//
// Logs and crash records follow at the end; see executor.removeCrashes.
//
// If a removal fails, Execute logs and counts it, and continues. Execute returns an error only if
// it stops early, because ctx has ended or the store does not respond.
func (p *Plan) Execute(ctx context.Context, b storage.Bucket) (Result, error) {
	var r Result
	err := r.Execute(ctx, b, p)
	return r, err
}

// Execute is Plan.Execute for one of several plans of a run. It adds the result to r.
func (r *Result) Execute(ctx context.Context, b storage.Bucket, p *Plan) error {
	if r.Removed == nil {
		r.Removed = map[Rule]Count{}
		r.Failed = map[Rule]Count{}
	}
	e := &executor{bucket: b, policy: p.Policy, result: r}
	var pending []Action
	for _, a := range p.Actions {
		var err error
		switch {
		case a.Upload != nil:
			err = e.abort(ctx, a)
		case !a.Dump.isComplete() || a.Dump.Module:
			err = e.removeUnchanged(ctx, a)
		default:
			if pending = append(pending, a); len(pending) == batch {
				err = e.remove(ctx, pending)
				pending = pending[:0]
			}
		}
		if err != nil {
			return err
		}
	}
	if err := e.remove(ctx, pending); err != nil {
		return err
	}
	if err := removeEach(ctx, p.Logs.Actions, e.removeLogs); err != nil {
		return err
	}
	if err := removeEach(ctx, p.Crashes.Actions, e.removeCrashes); err != nil {
		return err
	}
	for _, a := range p.Crashes.Histories {
		if err := e.removeHistory(ctx, a); err != nil {
			return err
		}
	}
	return nil
}

type executor struct {
	bucket storage.Bucket
	policy Policy
	result *Result
	mu     sync.Mutex // protects result in removeCrashes and removeLogs, which run concurrently
}

// remove removes the dumps of the actions.
func (e *executor) remove(ctx context.Context, actions []Action) error {
	if err := ctx.Err(); err != nil || len(actions) == 0 {
		return err
	}
	var keys []recordFirst
	for _, a := range actions {
		keys = append(keys, a.Dump.keys())
		a.Dump.removed = true
	}
	failed, err := deleteInOrder(ctx, e.bucket, keys)
	for i, a := range actions {
		if failed[i] {
			add(e.result.Failed, a)
		} else {
			e.removed(ctx, a)
		}
	}
	return e.handle(ctx, err, len(failed))
}

// removeUnchanged removes an incomplete dump or a module, unless it has changed since the bucket
// was listed. The record of the dump may have been written since then, or while the bucket was
// being listed. A node may have stored the module again. If it does so during the removal, a
// description without a file can remain, which RuleMissingBody removes later.
func (e *executor) removeUnchanged(ctx context.Context, a Action) error {
	now, err := e.read(ctx, a.Dump.Key)
	if err != nil {
		add(e.result.Failed, a)
		return e.handle(ctx, err, 1)
	}
	if now == nil || !now.unchanged(a.Dump) {
		e.result.Skipped++
		klog.FromContext(ctx).Info("[coredump] Kept objects in the bucket, because they have changed since they were listed",
			"key", a.Dump.Dir+a.Dump.ID, "rule", a.Rule)
		return nil
	}
	return e.remove(ctx, []Action{a})
}

// read lists the objects of one dump. It returns nil if this version does not know one of the
// objects, which may belong to the dump.
func (e *executor) read(ctx context.Context, k Key) (*Dump, error) {
	d := &Dump{Key: k}
	for obj, err := range e.bucket.List(ctx, k.Dir+k.ID+".", "") {
		if err != nil {
			return nil, err
		}
		_, object, ok := parseKey(obj.Key)
		if !ok {
			return nil, nil
		}
		d.add(object, obj)
	}
	return d, nil
}

func (e *executor) abort(ctx context.Context, a Action) error {
	if err := e.bucket.AbortUpload(ctx, *a.Upload); err != nil {
		add(e.result.Failed, a)
		return e.handle(ctx, err, 1)
	}
	e.removed(ctx, a)
	return nil
}

// removed counts and logs a successful action.
func (e *executor) removed(ctx context.Context, a Action) {
	add(e.result.Removed, a)
	if a.RemovesDump() {
		e.result.RemovedDumps++
	}
	k := a.Key()
	name := k.Dir + k.ID
	if a.Upload != nil {
		name = a.Upload.Key
	}
	klog.FromContext(ctx).Info("[coredump] Removed objects from the bucket", "key", name, "bytes", a.Bytes(),
		"rule", a.Rule, "reason", e.policy.Reason(a.Rule, k))
}

// handle returns err if Execute must stop. Otherwise it logs err, which concerns the given number
// of dumps or crash records. ErrUnavailable alone is no reason to stop: stores also return it for
// single objects.
func (e *executor) handle(ctx context.Context, err error, failed int) error {
	if err == nil || ctx.Err() != nil ||
		errors.Is(err, storage.ErrUnavailable) && e.bucket.Ping(ctx) != nil {
		return err
	}
	klog.FromContext(ctx).Error(err, "[coredump] Failed to remove dumps or crash records; the next run tries again", "failed", failed)
	return nil
}
