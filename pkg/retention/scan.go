// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"iter"
	"slices"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/readahead"
)

// maxListed is the number of objects with crash records or logs that Scan keeps in memory, and
// maxListedInDir the number for one directory. A larger one needs that memory for its history.
const maxListed, maxListedInDir = 1_000_000, 100_000

const (
	unknownDir     = storage.UnknownNamespace + "/"
	unknownCrashes = unknownDir + storage.CrashesPrefix
)

var errManyRecords = errors.New("too many crash records to keep their keys in memory")

// keyRange contains the keys with a prefix between two others. Each field can be empty.
type keyRange struct{ prefix, after, before string }

// withoutRecords contains all keys of the layout except those of crash records and logs. Each range
// begins one character after its prefix, because the driver must otherwise list the whole prefix on
// MinIO. The character "`" follows "_".
var withoutRecords = []keyRange{
	{before: storage.CrashesPrefix},
	{prefix: "_", after: "_d", before: unknownCrashes},
	{prefix: unknownDir, after: unknownDir + "`"},
	{prefix: "_", after: "_v"},
	{after: "`"},
}

// Scan lists the dumps, modules and crash records of a bucket. It does not read them. One list of
// the whole bucket saves several requests for each namespace. If that takes too much time or
// memory, Scan leaves the lists of records and logs to Sweep.
func Scan(ctx context.Context, b storage.Bucket) (*Inventory, error) {
	inv := &Inventory{byOwner: map[storage.CrashKey]*Crashes{}}
	slow, err := within(ctx, timeLeft(ctx)/6, func(ctx context.Context) error { return inv.scan(ctx, b, keyRange{}) })
	// Drivers report that a request hangs with ErrUnavailable.
	stuck := errors.Is(err, storage.ErrUnavailable) && b.Ping(ctx) == nil
	if slow || stuck || errors.Is(err, errManyRecords) {
		klog.FromContext(ctx).Info("[coredump] The bucket is large or slow; listing the crash records of each namespace separately", "reason", err)
		err = inv.scanWithoutRecords(ctx, b)
	}
	if err != nil {
		return nil, err
	}
	return inv, nil
}

func (inv *Inventory) scan(ctx context.Context, b storage.Bucket, keys keyRange) error {
	for obj, err := range b.List(ctx, keys.prefix, keys.after) {
		if beyond := keys.before != "" && obj.Key >= keys.before; err != nil || beyond {
			return err
		}
		if inv.add(obj); inv.listed > maxListed || inv.largest > maxListedInDir {
			return errManyRecords
		}
	}
	return ctx.Err()
}

// scanWithoutRecords replaces the result of an incomplete scan; see Inventory.lacksRecords.
func (inv *Inventory) scanWithoutRecords(ctx context.Context, b storage.Bucket) error {
	*inv = Inventory{lacksRecords: true, Crashes: inv.Crashes, byOwner: inv.byOwner}
	for _, c := range inv.Crashes {
		c.Records = slices.Clone(c.Records[:min(1, len(c.Records))]) // for firstCrash
		c.History = nil
		c.logs = nil
	}
	for _, keys := range withoutRecords {
		if err := inv.scan(ctx, b, keys); err != nil {
			return err
		}
	}
	for _, prefix := range []string{storage.CrashesPrefix, storage.LogsPrefix} {
		scan := func(ctx context.Context) error { return inv.scanOwners(ctx, b, prefix) }
		if _, err := within(ctx, timeLeft(ctx)/12, scan); err != nil {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to list all namespaces with crash records; the next run tries again", "key", prefix)
			inv.logsUnknown = prefix == storage.LogsPrefix && !errors.Is(err, storage.ErrDenied)
		}
	}
	return ctx.Err()
}

// scanOwners adds the directories with crash records or with logs.
func (inv *Inventory) scanOwners(ctx context.Context, b storage.Bucket, prefix string) error {
	logs := prefix == storage.LogsPrefix
	namespaces := func(ctx context.Context) iter.Seq2[string, error] {
		return func(yield func(string, error) bool) {
			if logs || yield(storage.UnknownNamespace, nil) {
				b.ListDirs(ctx, prefix, "")(yield)
			}
		}
	}
	owners := func(ctx context.Context, namespace string) (keys []storage.CrashKey, _ error) {
		dir := prefix + namespace + "/"
		if namespace == storage.UnknownNamespace {
			dir = unknownCrashes
		}
		for owner, err := range b.ListDirs(ctx, dir, "") {
			if err != nil {
				return nil, err
			}
			keys = append(keys, storage.CrashKey{Namespace: namespace, Owner: owner})
		}
		return keys, nil
	}
	for keys, err := range readahead.Map(ctx, namespaces, owners, readahead.Options{Concurrent: 16}) {
		if err != nil {
			return err
		}
		for _, k := range keys {
			inv.crashes(k.Namespace, k.Owner).hasLogs = logs
		}
	}
	return nil
}

// list replaces c.Records by the oldest records: at most the given number, and those that it can
// list in a third of the time of ctx.
func (c *Crashes) list(ctx context.Context, b storage.Bucket, most int) error {
	c.Records = nil
	c.unlisted = ""
	late := countdown(timeLeft(ctx) / 3)
	last := ""
	for obj, err := range b.List(ctx, c.Dir(), "") {
		if err != nil {
			return err
		}
		k, core, ok := storage.ParseCrashKey(obj.Key)
		if !ok {
			continue
		}
		if enough := len(c.Records) >= most || late(); enough && last != "" && k.ID != last {
			c.unlisted = k.ID
			break
		}
		c.add(k, core, obj)
		last = k.ID
	}
	return ctx.Err()
}
