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
		ctx := klog.NewContext(t.Context(), textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(&log))))
		code = a.run(ctx, opts, opts.policy(&problems{}), b, nil)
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
	e.contains(e.log, "removing dumps first")
	e.contains(e.log, "keptCrashRecords=100001")
}
