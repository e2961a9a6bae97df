// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// hanging never answers reads with one prefix, and lists that reach another one.
type hanging struct {
	storage.Bucket
	read, list string
	// listErr replaces the wait of a list, like the timeout of a driver.
	listErr error
}

func (h hanging) Open(ctx context.Context, key, etag string, offset, length int64) (io.ReadCloser, error) {
	if h.read != "" && strings.HasPrefix(key, h.read) {
		<-ctx.Done()
	}
	return h.Bucket.Open(ctx, key, etag, offset, length)
}

func (h hanging) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		for obj, err := range h.Bucket.List(ctx, prefix, after) {
			if !yield(obj, err) {
				return
			}
			if h.list != "" && strings.HasPrefix(obj.Key, h.list) {
				if h.listErr == nil {
					<-ctx.Done()
				}
				yield(storage.Object{}, cmp.Or(h.listErr, ctx.Err()))
				return
			}
		}
	}
}

// runHanging runs gc at e.now with a simulated clock.
func (e *environment) runHanging(b hanging, args ...string) (code int) {
	e.t.Helper()
	opts := newOptions()
	flags := opts.flags()
	flags.FlagSet("rules").AddFlagSet(flags.FlagSet("run"))
	required.NoError(e.t, flags.FlagSet("rules").Parse(args))
	b.Bucket = &e.objects
	var out, log bytes.Buffer
	a := &App{Out: &out, Now: time.Now, Client: func(string) (kubernetes.Interface, error) { return e.client, nil }}
	synctest.Test(e.t, func(t *testing.T) {
		time.Sleep(time.Until(e.now))
		ctx := klog.NewContext(t.Context(), textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(&lockedWriter{to: &log}))))
		ctx, cancel := context.WithTimeout(ctx, opts.timeout)
		defer cancel()
		r := newPrune(a, opts, opts.policy(&problems{}))
		code = r.finish(ctx, r.perform(ctx, b)).code
	})
	e.now = e.now.Add(time.Hour)
	e.out = out.String()
	e.log = log.String()
	return code
}

func TestHangingNamespaceDelaysOnlyItsCrashRecords(t *testing.T) {
	for name, b := range map[string]hanging{
		"history": {read: history.Prefix + "big/"}, "record": {read: "_crashes/big/"}, "list": {list: "_crashes/big/"},
		"list with timeout": {list: "_crashes/big/", listErr: storage.ErrUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnvironment(t, "big", "shop")
			e.loop("big")
			e.loop("shop")
			old := e.dump("big/old/app", 40*day, 1)
			e.put(storage.CrashKey{Namespace: "big", Owner: "big", ID: old.ID, PodHash: storage.HashPod("old")}.Record(), "{}", 40*day)
			e.put(history.Prefix+"big/big/0000000001.json", `{"version":1,"others":["`+old.ID+`"]}`, day)
			e.dump("shop/recent/app", 5*time.Hour, 1)
			e.dump("shop/new/app", time.Minute, 1)
			for range 2 {
				e.want(e.runHanging(b, "--max-age=4h", "--max-records-per-group=2"), exitIncomplete, "new")
			}
			if kept := e.records("big"); kept < 30 {
				t.Errorf("%d crash records of big remain, want the 30 of its loop", kept)
			}
			e.wantRecords("shop", 3)
		})
	}
}

// Only the history remembers a crash without a record. The limits apply after three days anyway.
func TestUncountedDumpWaitsForItsHistory(t *testing.T) {
	for name, b := range map[string]hanging{
		"history": {read: history.Prefix + "big/"}, "record": {read: "_crashes/big/"}, "list": {list: "_crashes/big/"},
		"list with timeout": {list: "_crashes/big/", listErr: storage.ErrUnavailable},
		"no time":           {list: "_crashes/a"},
	} {
		t.Run(name, func(t *testing.T) {
			namespaces := []string{"a-1", "a-2", "a-3", "a-4", "big"}
			e := newEnvironment(t, namespaces...)
			for _, name := range namespaces {
				e.loop(name)
			}
			e.put(history.Prefix+"big/big/0000000001.json", `{"version":1}`, day)
			e.dump("big/old/app", 40*day, 1)
			e.want(e.runHanging(b, "--max-age=30d"), exitIncomplete, "old")
			e.contains(e.log, " kept=1 ")
			e.now = e.now.Add(retention.RemovalDelay)
			e.want(e.runHanging(b, "--max-age=30d"), exitIncomplete)
		})
	}
}

func TestDumpsDoNotWaitForEverForAFirstHistory(t *testing.T) {
	e := newEnvironment(t, "big")
	e.loop("big")
	e.dump("big/old/app", 40*day, 1)
	b := hanging{list: "_crashes/big/"}
	e.want(e.runHanging(b, "--max-age=30d"), exitIncomplete, "old")
	e.now = e.now.Add(retention.RemovalDelay)
	e.want(e.runHanging(b, "--max-age=30d"), exitIncomplete)
}

func TestUncountedDumpStaysIfItsHistoryCannotBeSaved(t *testing.T) {
	inBothSizes(t, func(e *environment) {
		e.dump("shop/old/app", 40*day, 1)
		e.put(history.Prefix+"shop/shop/0000000001.json", `{"version":1}`, time.Hour)
		e.fault = func(op storagetest.Op, key string) error {
			if op == storagetest.OpPut && strings.HasPrefix(key, history.Prefix+"shop/") {
				return storage.ErrUnavailable
			}
			return nil
		}
		e.want(e.run("--max-age=30d"), exitIncomplete, "old")
		e.fault = nil
		e.want(e.run("--max-age=30d"), exitDone)
	})
}

// A quiet namespace costs one read of its history, and no list.
func TestRequestsForManySmallNamespaces(t *testing.T) {
	var namespaces []string
	for i := range 100 {
		namespaces = append(namespaces, fmt.Sprint("team-", i))
	}
	e := newEnvironment(t, namespaces...)
	for _, name := range namespaces {
		e.exits(name, 1, 2)
	}
	e.want(e.run(), exitDone)
	for key := range e.files() {
		if strings.HasPrefix(key, history.Prefix) {
			e.objects.SetTime(key, now)
		}
	}
	counter := &storagetest.Faulty{}
	e.bucket = func(b storage.Bucket) storage.Bucket {
		counter.Bucket = b
		return counter
	}
	e.want(e.run(), exitDone)
	if reads, all := counter.Count(storagetest.OpOpen), len(counter.Calls()); all-reads > 10 || reads > len(namespaces)+10 {
		t.Errorf("gc has sent %d reads and %d other requests, want one read for each namespace, and at most 10 more of each", reads, all-reads)
	}
}

func TestNextRunContinuesWithUnreachedNamespaces(t *testing.T) {
	namespaces := []string{"big-1", "big-2", "big-3", "big-4", "shop"}
	e := newEnvironment(t, namespaces...)
	for _, name := range namespaces {
		e.loop(name)
	}
	for run, want := range []bool{false, true} {
		e.want(e.runHanging(hanging{list: "_crashes/big"}), exitIncomplete)
		e.contains(e.log, "Left the crash records of some namespaces to the next run")
		if got := e.files()[firstHistory] != ""; got != want {
			t.Errorf("after run %d, shop has a history: %v, want %v", run, got, want)
		}
	}
}

func TestSweepPostponesRemovalOfMostRecords(t *testing.T) {
	for _, rule := range []string{"--max-crash-age=1h", "--gone-namespace-grace=1h"} {
		e := newEnvironment(t, "big")
		e.loop("big")
		e.loop("shop")
		run := func(pause time.Duration) {
			e.now = e.now.Add(pause)
			e.want(e.runHanging(hanging{list: "_crashes/big/"}, rule), exitIncomplete)
		}
		for range 2 {
			run(day)
			e.wantRecords("shop", 30)
		}
		e.contains(e.log, "postponedCrashRecords=30")
		run(retention.RemovalDelay)
		e.wantRecords("shop", 0)
	}
}

func TestDryRunOfSweepPrintsThinnedRecords(t *testing.T) {
	e := newEnvironment(t, "big", "shop")
	e.loop("big")
	e.loop("shop")
	e.dump("shop/old/app", 40*day, 1)
	b := hanging{list: "_crashes/big/"}
	e.runHanging(b)
	before := e.files()
	e.want(e.runHanging(b, "--max-age=1d", "--max-records-per-group=2", "--dry-run"), exitIncomplete, "old")
	e.contains(e.out, "_crashes/shop/shop/  27 ")
	if files := e.files(); !maps.Equal(files, before) {
		t.Errorf("the dry run left %q", slices.Sorted(maps.Keys(files)))
	}
}

func TestBucketWithManyRecordsIsHandledByNamespace(t *testing.T) {
	e := newEnvironment(t, "shop")
	crashed := now.Format("20060102t150405z")
	for i := range 100_001 {
		e.put(fmt.Sprintf("_crashes/other/uid/%s-%010x.00000000.json", crashed, i), "", 0)
	}
	e.dump("shop/old/app", 40*day, 1)
	e.want(e.run("--max-age=30d"), exitDone)
	e.contains(e.log, "of each namespace separately")
	e.contains(e.log, "keptCrashRecords=100001")
}

// No namespace alone has enough records for the protection, and each loses all of them or none.
func TestProtectionOfRecordsCountsAllNamespacesTogether(t *testing.T) {
	var namespaces []string
	for i := range 40 {
		namespaces = append(namespaces, fmt.Sprint("team-", i))
	}
	for _, tc := range []struct{ expired, code, left int }{{20, exitDone, 0}, {21, exitIncomplete, 1}} {
		e := newEnvironment(t, namespaces...)
		for _, name := range namespaces[:tc.expired] {
			e.crash(name, name, 10*day)
		}
		for _, name := range namespaces[tc.expired:] {
			e.crash(name, name, day)
		}
		e.want(e.run("--max-crash-age=5d"), tc.code)
		for _, name := range namespaces[:tc.expired] {
			e.wantRecords(name, tc.left)
		}
	}
}
