// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

// maxLogs is the number of logs that a run lists in one directory.
const maxLogs = 250_000

// addLog adds a log. Keys must come in sorted order, and after those of the records.
func (c *Crashes) addLog(k storage.CrashKey, o storage.Object) {
	id := newCrashID(k)
	size := uint32(min(o.Size, math.MaxUint32))
	c.logs = append(c.logs, CrashRecord{id: id, log: true, bytes: size, stored: o.LastModified.Unix()})
	if r := c.find(id); r != nil {
		r.log = true
	}
}

// find returns the record of a crash, or nil.
func (c *Crashes) find(id crashID) *CrashRecord {
	i, found := slices.BinarySearchFunc(c.Records, id, func(r CrashRecord, id crashID) int {
		return cmp.Or(bytes.Compare(r.id.id[:], id.id[:]), bytes.Compare(r.id.pod[:], id.pod[:]))
	})
	if !found {
		return nil
	}
	return &c.Records[i]
}

// mayHaveRecord reports whether the record of a log exists, or is beyond the end of the list.
func (c *Crashes) mayHaveRecord(log CrashRecord) bool {
	unknown := c.unlisted != "" && log.ID() >= c.unlisted
	return unknown || c.find(log.id) != nil
}

// leaveLogs forgets the records, and the logs that the actions remove with them. It marks the logs
// without a record as surplus.
func (c *Crashes) leaveLogs(removed []CrashAction) {
	c.logs = slices.DeleteFunc(c.logs, func(log CrashRecord) bool {
		return slices.ContainsFunc(removed, func(a CrashAction) bool { return a.find(log.id) != nil })
	})
	for i, log := range c.logs {
		c.logs[i].surplus = !c.mayHaveRecord(log)
	}
	c.Records = nil
}

// listLogs adds the oldest logs after Crashes.list: at most maxLogs, and those that it can list in
// a quarter of the time of ctx.
func (c *Crashes) listLogs(ctx context.Context, b storage.Bucket) error {
	late := countdown(timeLeft(ctx) / 4)
	for obj, err := range b.List(ctx, c.LogDir(), "") {
		if err != nil || len(c.logs) >= maxLogs || late() {
			return err
		}
		if k, ok := storage.ParseLogKey(obj.Key); ok {
			c.addLog(k, obj)
		}
	}
	return ctx.Err()
}

// removeLogs removes logs, but not their records. Before it removes those without a record, it
// lists the records again, because a node may have written one since.
func (e *executor) removeLogs(ctx context.Context, a CrashAction) error {
	if a.Rule == RuleOrphan {
		now := Crashes{CrashKey: a.CrashKey}
		if err := now.list(ctx, e.bucket, maxSelected); err != nil {
			e.count(&e.result.FailedLogs, CountCrashes([]CrashAction{a}))
			return e.handle(ctx, err, len(a.Records))
		}
		a.Records = slices.DeleteFunc(slices.Clone(a.Records), now.mayHaveRecord)
	}
	removed, err := e.removeBatches(ctx, a, &e.result.FailedLogs)
	if removed.N > 0 {
		klog.FromContext(ctx).Info("[coredump] Removed logs of exits from the bucket", "key", a.LogDir(), "logs", removed.N,
			"bytes", removed.Bytes, "rule", a.Rule, "reason", e.policy.Reason(a.Rule, Key{Namespace: a.Namespace}))
	}
	return err
}
