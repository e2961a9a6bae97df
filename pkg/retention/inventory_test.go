// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
)

// large is a bucket with n dumps that needs no memory.
type large struct {
	storage.Bucket
	n int
}

func (l large) List(context.Context, string, string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		for i := range l.n {
			key := fmt.Sprintf("namespace-%04d/some-deployment-7c5bd8f6cd-%06d/container/20261101t000000z-%010x", i/1000, i/10, i)
			o := storage.Object{Key: key + ".core.zst", Size: 1 << 20, LastModified: now.Add(-time.Duration(i%50) * day), ETag: fmt.Sprint(i)}
			if !yield(o, nil) {
				return
			}
			if o.Key = key + ".json"; !yield(o, nil) {
				return
			}
		}
	}
}

// crashLoops is a bucket with n crash records that needs no memory.
type crashLoops struct {
	storage.Bucket
	n int
}

func (c crashLoops) List(context.Context, string, string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		for i := range c.n {
			k := storage.CrashKey{Namespace: fmt.Sprintf("namespace-%04d", i/10_000), Owner: "1", ID: fmt.Sprintf("20261101t000000z-%010x", i), PodHash: storage.HashPod("loop")}
			for _, key := range []string{k.CoreRecord(), k.Record()} {
				if !yield(storage.Object{Key: key, Size: 10_000, LastModified: now.Add(-30 * day)}, nil) {
					return
				}
			}
		}
	}
}

// The removal of a million dumps and a million crash records needs less than 400 MiB. The CronJob
// in artifacts allows 512 MiB.
func TestInventoryNeedsLittleMemory(t *testing.T) {
	const n = maxListedInDir / 2
	policy := Policy{MaxAge: 1, MaxBytes: 1 << 30, MaxTotalBytes: 1 << 40, MaxCrashAge: 1}
	for name, c := range map[string]struct {
		bucket storage.Bucket
		limit  int64
	}{"dump": {large{n: n}, 300}, "crash record": {crashLoops{n: n}, 120}} {
		before := heap()
		inv, err := Scan(t.Context(), c.bucket)
		if err != nil {
			t.Fatal(err)
		}
		plan := policy.Plan(inv, nil, now)
		listed := heap()
		records := planRecords(t, policy, inv, now)
		used := (max(listed, heap()) - before) / n
		if got := plan.Kept.N + len(plan.Actions) + CountCrashes(records.Crashes.Actions).N; got != n {
			t.Errorf("%d of each %s, want %d", got, name, n)
		}
		if used > c.limit {
			t.Errorf("%d bytes per %s, want at most %d", used, name, c.limit)
		}
		t.Logf("%d bytes per %s", used, name)
		runtime.KeepAlive(inv)
	}
}

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestScanKeepsTheRecordsOfManyNamespacesUpToALimit(t *testing.T) {
	const n = maxListedInDir/2 + 1 // each has two objects
	for before, want := range map[int]error{maxListed - 2*n: nil, maxListed: errManyRecords} {
		inv := &Inventory{byOwner: map[storage.CrashKey]*Crashes{}, listed: max(0, before)}
		if err := inv.scan(t.Context(), crashLoops{n: n}, keyRange{}); !errors.Is(err, want) {
			t.Errorf("after %d objects, the scan of %d more returns %v, want %v", before, 2*n, err, want)
		}
	}
}
