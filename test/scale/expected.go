// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.io/coredump/pkg/storage"
)

// Counts returns the number of crashes that the nodes have recorded until a time, by
// NAMESPACE/WORKLOAD. An empty namespace stands for all.
func (b *Bucket) Counts(namespace string, t time.Time) map[string]int64 {
	counts := map[string]int64{}
	for _, l := range b.all {
		if namespace != "" && namespace != l.Name {
			continue
		}
		prefix := l.Name + "/"
		for pod := range l.pods() {
			if s := l.written(pod, t); len(s) > 0 {
				counts[prefix+Workload(pod/l.Replicas)] += int64(s[len(s)-1].last + 1)
			}
		}
		if l.Dumps {
			counts[prefix+DumpWorkload] = int64(len(dumpAges))
		}
	}
	return counts
}

// CheckDumps returns an error unless exactly the dumps that are older than a Month are removed.
func (b *Bucket) CheckDumps(ctx context.Context) error {
	for _, l := range b.all {
		for _, k := range b.dumps(l) {
			age := b.Now().Sub(k.Time())
			_, err := b.Stat(ctx, k.Record())
			if err != nil && !errors.Is(err, storage.ErrNotFound) {
				return err
			}
			if removed := err != nil; removed != (age > Month) {
				return fmt.Errorf("the dump %s has the age %s: removed is %t, want %t", k.Record(), age, removed, !removed)
			}
		}
	}
	return nil
}

// Records returns the number of stored records of loops. An empty namespace stands for all.
func (b *Bucket) Records(namespace string) (n int) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	now := b.Now()
	for _, l := range b.all {
		if namespace != "" && namespace != l.Name {
			continue
		}
		for _, r := range l.records {
			if !l.storedAt(r).After(now) {
				n++
			}
		}
	}
	return n
}

// Newest returns the ID of the newest crash with a record at a time, among the first workloads of a
// namespace.
func (b *Bucket) Newest(n Namespace, workloads int, t time.Time) string {
	l := b.byDir[storage.CrashKey{Namespace: n.Name, Owner: n.UID}.Dir()]
	var newest record
	for pod := range workloads * l.Replicas {
		newest = max(newest, l.record(pod, len(l.written(pod, t))-1))
	}
	return l.id(newest)
}
