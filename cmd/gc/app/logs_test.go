// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// exits stores a record with a log of the given size for each age in days.
func (e *environment) exits(namespace string, size int, ages ...time.Duration) (keys []storage.CrashKey) {
	for _, age := range ages {
		k := e.podCrash(namespace, age*day)
		e.put(k.Log(), strings.Repeat("x", size), age*day)
		keys = append(keys, k)
	}
	return keys
}

func (e *environment) deleteRecord(k storage.CrashKey) {
	_, err := e.objects.Delete(e.t.Context(), k.Record())
	required.NoError(e.t, err)
}

// wantLogs checks the ages of the remaining logs in days, the youngest first.
func (e *environment) wantLogs(want ...int) {
	e.t.Helper()
	var got []int
	for key := range e.files() {
		if k, ok := storage.ParseLogKey(key); ok {
			got = append(got, int(now.Sub(storage.Key{ID: k.ID}.Time())/day))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		e.t.Errorf("the logs with the ages %v remain, want %v\n%s", got, want, e.log)
	}
}

// inBothSizes runs a test with an ordinary bucket, and with one that gc handles by namespace.
func inBothSizes(t *testing.T, test func(e *environment)) {
	for _, size := range []string{"small", "large"} {
		t.Run(size, func(t *testing.T) {
			e := newEnvironment(t, "shop", "bank")
			if size == "large" {
				e.bucket = failFirstList
			}
			test(e)
			if size == "large" {
				e.contains(e.log, "of each namespace separately")
			}
		})
	}
}

func failFirstList(b storage.Bucket) storage.Bucket {
	var first sync.Once
	return &storagetest.Faulty{Bucket: b, Before: func(op storagetest.Op, _ string) (err error) {
		if op == storagetest.OpList {
			first.Do(func() { err = storage.ErrUnavailable })
		}
		return err
	}}
}

func TestLogExpiresLikeADumpOfItsNamespace(t *testing.T) {
	inBothSizes(t, func(e *environment) {
		e.exits("shop", 1, 2, 8)
		e.exits("bank", 1, 9, 21)
		flags := []string{"--max-age=7d", "--keep-last=5", policyFile(t, "namespaces: {bank: {maxAge: 20d}}")}
		e.want(e.run(append(flags, "--dry-run")...), exitDone)
		e.contains(e.out, "_crashlogs/shop/shop/  1 ")
		e.contains(e.log, "removedLogs=2 ")
		e.storeTime = now.Add(day)
		e.want(e.run(flags...), exitIncomplete)
		e.wantLogs(2, 8, 9, 21)

		e.storeTime = now
		e.want(e.run(flags...), exitDone)
		e.contains(e.log, "removedLogs=2 failedLogs=0 keptLogs=2")
		e.want(e.run("--max-age=7d", policyFile(t, "")), exitIncomplete) // the file was emptied by mistake
		e.wantLogs(2, 9)
		e.wantRecords("shop", 2)
	})
}

func TestLogIsRemovedWithItsRecord(t *testing.T) {
	inBothSizes(t, func(e *environment) {
		e.exits("shop", 1, 2, 400)
		e.exits("deleted", 1, 3)
		for range 2 {
			e.want(e.run("--gone-namespace-grace=1h", "--orphan-grace=0"), exitDone)
			e.now = e.now.Add(day)
		}
		e.wantLogs(2)
	})
}

func TestLogWithoutARecordIsRemovedAfterADay(t *testing.T) {
	inBothSizes(t, func(e *environment) {
		keys := e.exits("deleted", 1, 0, 2)
		for _, k := range keys {
			e.deleteRecord(k)
		}
		foreign := keys[1].Log() + ".backup"
		e.put(foreign, "x", 400*day)
		e.want(e.run(), exitDone)
		e.wantLogs(0)
		e.contains(e.files()[foreign], "x")
	})
}

func TestLogStaysIfItsRecordArrivesDuringTheRun(t *testing.T) {
	e := newEnvironment(t, "shop")
	e.deleteRecord(e.exits("shop", 1, 2)[0])
	e.fault = func(op storagetest.Op, _ string) error {
		if op == storagetest.OpUploads { // follows the list of the bucket
			e.podCrash("shop", 2*day)
		}
		return nil
	}
	e.want(e.run(), exitDone)
	e.wantLogs(2)
}

func TestLogsCountForTheSizeButDisplaceNoDump(t *testing.T) {
	inBothSizes(t, func(e *environment) {
		e.dump("shop/old/app", 20*day, 700<<10)
		e.exits("shop", 150<<10, 1, 3, 5)
		e.exits("bank", 150<<10, 2, 6)
		e.want(e.run("--max-bytes-per-namespace=1Mi"), exitDone, "old")
		e.wantLogs(1, 2, 3, 6)
		e.want(e.run("--max-bytes=1Mi"), exitDone, "old")
		e.wantLogs(1, 2)
	})
}

func TestOldLogThatArrivesLateDisplacesNoNewOne(t *testing.T) {
	for _, limit := range []string{"--max-bytes-per-namespace=1Mi", "--max-bytes=1Mi"} {
		inBothSizes(t, func(e *environment) {
			keys := e.exits("shop", 400<<10, 1, 2, 9)
			e.objects.SetTime(keys[2].Log(), now)
			e.want(e.run(limit), exitDone)
			e.wantLogs(1, 2)
		})
	}
}

func TestRemovalOfMostLogsIsPostponed(t *testing.T) {
	inBothSizes(t, func(e *environment) {
		for age := range time.Duration(21) {
			e.exits("shop", 1, age+2)
		}
		e.want(e.run("--max-age=1d"), exitIncomplete)
		e.contains(e.log, "removedLogs=0")
		e.now = now.Add(retention.RemovalDelay)
		e.want(e.run("--max-age=1d"), exitDone)
		e.wantLogs()
	})
}

func TestThinnedLoopKeepsItsNewestLog(t *testing.T) {
	inBothSizes(t, func(e *environment) {
		e.exits("shop", 1, 1, 2, 3, 4)
		for age := 5 * time.Hour; age < 4*day; age += 2 * time.Hour { // so that the loop has no long pause
			e.podCrash("shop", age)
		}
		e.loop("shop") // newer, and without logs
		for range 3 {
			e.want(e.run("--max-records-per-group=2"), exitDone)
		}
		e.wantLogs(1, 4)
		e.wantRecords("shop", 4)
	})
}

func TestKilledRunLeavesNoLogForever(t *testing.T) {
	const objects = 5
	for deleted := range objects {
		e := newEnvironment(t, "shop")
		e.exits("shop", 1, 2, 8)
		e.exits("bank", 1, 400, 401)
		flag := policyFile(t, "namespaces: {shop: {maxAge: 7d}}")
		ctx, kill := context.WithCancel(t.Context())
		e.fault = func(op storagetest.Op, key string) error {
			if op == storagetest.OpDelete && strings.HasPrefix(key, "_crash") {
				if deleted--; deleted < 0 {
					kill()
				}
			}
			return ctx.Err()
		}
		e.want(e.runContext(ctx, store, flag), exitStopped)
		kill()
		e.fault = nil
		e.want(e.run(flag), exitDone)
		e.wantLogs(2)
	}
}

// In a small bucket, release 6252763b saved the delays of records and logs with those of dumps.
func TestDelayOfReleaseContinues(t *testing.T) {
	e := newEnvironment(t, "shop")
	for age := range time.Duration(21) {
		e.exits("shop", 1, age+2)
	}
	e.want(e.run("--max-age=1d"), exitIncomplete)
	e.contains(e.files()[stateKey], "heldRecordRemovals")
	e.put(stateKey, strings.NewReplacer("heldRecordRemovals", "heldRemovals", "appliedAges", "unknown").Replace(e.files()[stateKey]), 0)
	e.now = now.Add(retention.RemovalDelay)
	e.want(e.run("--max-age=1d"), exitDone)
	e.wantLogs()
}
