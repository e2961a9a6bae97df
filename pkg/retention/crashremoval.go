// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"slices"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage/history"
)

// removeEach calls remove for each action until the first error, for several small directories at
// the same time.
func removeEach(ctx context.Context, actions []CrashAction, remove func(context.Context, CrashAction) error) error {
	p := newPool(func() bool { return false })
	for _, a := range actions {
		if !p.start(&a.Crashes, func() error { return remove(ctx, a) }) {
			break
		}
	}
	return p.wait()
}

// count adds n to a field of the result.
func (e *executor) count(field *Count, n Count) {
	e.mu.Lock()
	defer e.mu.Unlock()
	*field = field.plus(n)
}

// removeCrashes removes crash records in batches. It removes the first record of each crash before
// the one that says what became of the core: the first one alone would claim that the core is still
// expected. If the process is killed in between, the next run removes the rest.
func (e *executor) removeCrashes(ctx context.Context, a CrashAction) error {
	if needsHistory := a.Rule == RuleInHistory || a.thins(); needsHistory && len(a.Records) > 0 {
		if err := e.keepUncounted(ctx, &a); err != nil {
			e.count(&e.result.FailedCrashes, CountCrashes([]CrashAction{a}))
			return e.handle(ctx, err, len(a.Records))
		}
	}
	removed, err := e.removeBatches(ctx, a, &e.result.FailedCrashes)
	e.mu.Lock()
	e.result.RemovedCrashes = e.result.RemovedCrashes.plus(removed)
	if a.thins() {
		e.result.Thinned += removed.N
	}
	e.mu.Unlock()
	if removed.N > 0 {
		klog.FromContext(ctx).Info("[coredump] Removed crash records from the bucket", "key", a.Dir(),
			"records", removed.N, "bytes", removed.Bytes, "rule", a.Rule, "reason", e.policy.Reason(a.Rule, Key{Namespace: a.Namespace}))
	}
	return err
}

// removeBatches removes the objects of an action, and adds what it cannot remove to failures.
func (e *executor) removeBatches(ctx context.Context, a CrashAction, failures *Count) (removed Count, _ error) {
	for records := range slices.Chunk(a.Records, batch) {
		if err := ctx.Err(); err != nil {
			return removed, err
		}
		var keys []recordFirst
		for i := range records {
			keys = append(keys, a.keys(&records[i]))
		}
		failed, err := deleteInOrder(ctx, e.bucket, keys)
		e.mu.Lock()
		for i, r := range records {
			if failed[i] {
				failures.add(int64(r.bytes))
				continue
			}
			removed.add(int64(r.bytes))
			if r.log {
				e.result.RemovedLogs++
			}
		}
		e.mu.Unlock()
		if err := e.handle(ctx, err, len(failed)); err != nil {
			return removed, err
		}
	}
	return removed, nil
}

// keepUncounted removes the crashes from the action that the history does not contain. It may have
// changed since the plan was made.
func (e *executor) keepUncounted(ctx context.Context, a *CrashAction) error {
	ctx, cancel := context.WithTimeout(ctx, timeLeft(ctx)/4)
	defer cancel()
	h, err := history.Load(ctx, e.bucket, a.Namespace, a.Owner)
	if err == nil {
		a.Records = slices.DeleteFunc(slices.Clone(a.Records), func(r CrashRecord) bool { return !h.Contains(r.ID()) })
	}
	return err
}

// removeHistory removes the history of an action.
func (e *executor) removeHistory(ctx context.Context, a CrashAction) error {
	var keys []string
	for _, obj := range a.History {
		keys = append(keys, obj.Key)
	}
	failed, err := e.bucket.Delete(ctx, keys...)
	if err != nil {
		e.result.FailedCrashes.add(0)
	} else {
		klog.FromContext(ctx).Info("[coredump] Removed a history of crashes from the bucket", "key", keys[len(keys)-1],
			"rule", a.Rule, "reason", e.policy.Reason(a.Rule, Key{}))
	}
	return e.handle(ctx, err, len(failed))
}
