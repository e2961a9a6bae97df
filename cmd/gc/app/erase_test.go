// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

func TestErasureRemovesExactlyTheNamedUIDs(t *testing.T) {
	runLives(t, map[string]func(*life){
		"in a store with other tenants and programs": func(l *life) {
			l.crashed("shop/1").gc(0, "").crashed("shop/11").crashed("shopping/1").gc(0, "")
			l.writes("other/program", func(_, _ string, b storage.Bucket) {
				for _, key := range []string{"shop/report.json", "_crashes/shop/1/notes.txt", "_modules/shop/1/README"} {
					storagetest.Put(l.t, b, key, []byte("kept"))
				}
			})
			l.unchanged(func() { l.erase(0, "shop/1", "--dry-run") })
			for key := range l.stored["shop/1"] {
				l.prints("Would remove " + key + "\n")
			}
			l.erase(0, "shop/1").prints("Removed the data of shop/1 (objects: 7, dumps: 1)").prints("repeat the command an hour after").
				removed("shop/1").kept("shop/11", "shopping/1", "other/program").counts("shop/11", 2).erase(1, "shop/1").prints("has no data")
		},
		"many crashes": func(l *life) {
			for i := range 600 {
				k, c := storagetest.Exit("shop", "1", "web-0", now.AddDate(0, 0, -i))
				storagetest.PutExit(l.t, &l.objects, k, c, "password")
				l.dump("shop/db-0/app", now.Sub(now.AddDate(0, 0, -i)), 1)
			}
			l.erase(1, "shop/1").prints("objects: 1200,").prints("without a UID below shop/ (600)").wantRecords("shop", 0)
		},
		"after a refusal": func(l *life) {
			l.crashed("shop/1").crashed("bank/2").gc(0, held).gc(1, held, "--remove-namespace=shop/1,bank/2").kept("shop/1").removed("bank/2")
		},
		"the namespace of a drill": func(l *life) {
			l.crashed("shop/1").in(green).crashed("shop/2").restore(0, "shop/1").
				erase(1, "shop/2").prints("shop/1, which a restore has linked to it").removed("shop/2").kept("shop/1")
		},
		"an earlier namespace with an heir": func(l *life) {
			l.crashed("shop/1").create("shop/2").restore(0, "shop/1").
				erase(1, "shop/1").prints("shop/2, which a restore has linked to it").removed("shop/1").
				crashed("bank/3").erase(1, "shop/1,bank/3").prints("shop/2, which").erase(0, "shop/2").removed("shop/2")
		},
		"both": func(l *life) {
			l.crashed("shop/1").crashed("shop/2").restore(0, "shop/1").erase(0, "shop/1,shop/2").removed("shop/1", "shop/2")
		},
		"during the first upload of the successor": func(l *life) {
			l.crashed("shop/1").create("shop/2").writes("shop/2", func(_, _ string, b storage.Bucket) {
				storagetest.Put(l.t, b, storage.Key{Namespace: "shop", Pod: "db-0", Container: "app", ID: storage.NewID(l.now)}.Body(storage.CodecZstd), []byte("core"))
			})
			l.erase(1, "shop/1").prints("cores without a UID").removed("shop/1").kept("shop/2")
		},
		"only dumps without a UID": func(l *life) {
			l.core("shop/", "db-0", 1).erase(1, "shop/1").erase(2, "shop/").erase(2, "shop").kept("shop/")
		},
	})
}

func TestErasureNamesTheOtherUIDs(t *testing.T) {
	const other = "Another namespace with that name keeps its data: pr-7/1 (dumps: 1).\n"
	l := newLife(t).crashed("pr-7/1").crashed("pr-7/2")
	l.erase(0, "pr-7/2", "--dry-run").prints(other).erase(0, "pr-7/2").prints(other).kept("pr-7/1").
		says("Removed the data of 1 namespace, with 1 dump. Data of 1 other UID with the same name stays.").
		erase(1, "pr-7/2").prints(other).erase(0, "pr-7/1").says("Removed the data of 1 namespace, with 1 dump.")
}

func TestErasureReadsTheDumpsOfANameOnce(t *testing.T) {
	l := newLife(t)
	var tenants []string
	for i := range 20 {
		tenants = append(tenants, fmt.Sprintf("%s/%d", []string{"pr-7", "pr-8"}[i%2], i))
		l.core(tenants[i], "db-0", 1)
	}
	var reads atomic.Int32
	l.fault = func(op storagetest.Op, _ string) error {
		if op == storagetest.OpOpen {
			reads.Add(1)
		}
		return nil
	}
	if l.erase(0, strings.Join(tenants, ",")).removed(tenants...); reads.Load() != 20 {
		t.Errorf("gc reads %d objects, want each of the 20 descriptions once", reads.Load())
	}
}

func TestErasureObeysAHoldThatArrivesMeanwhile(t *testing.T) {
	l := newLife(t).crashed("shop/1").crashed("shop/2")
	l.fault = func(op storagetest.Op, _ string) error {
		if op == storagetest.OpDelete {
			storagetest.Put(t, &l.objects, "_gc/holds/shop/blue.json", []byte("{}"))
		}
		return nil
	}
	l.erase(1, "shop/1,shop/2").prints("shop/2 is not erased").kept("shop/2")
}

func TestErasureFailsIfACoreIsPending(t *testing.T) {
	for state, want := range map[v1alpha1.CoreState]int{"": exitIncomplete, v1alpha1.CoreMissing: exitDone} {
		l := newLife(t)
		l.writes("shop/1", func(name, uid string, b storage.Bucket) {
			k, c := storagetest.Exit(name, uid, "web-0", now)
			c.Spec.Process.Exit, c.Status.Core.State = nil, v1alpha1.CorePending
			required.NoError(t, storage.NewCrashes(b).Put(t.Context(), k, c))
			if c.Status.Core.State = state; state != "" {
				required.NoError(t, storage.NewCrashes(b).PutCore(t.Context(), k, c))
			}
		})
		if l.erase(want, "shop/1").removed("shop/1"); want == exitIncomplete {
			l.prints("has not uploaded the core of shop/web-0.app.").prints("cores that wait on nodes (1)")
		}
	}
}

func TestRepeatFinishesAKilledErasure(t *testing.T) {
	for writes, killed := 0, true; killed; writes++ {
		l := newLife(t).crashed("shop/1").core("shop/1", "db-1", 1).gc(0, "").crashed("shop/2")
		killed = l.dies(writes, func() { l.run("--remove-namespace=shop/1") })
		if !killed && writes < 6 {
			t.Errorf("the erasure has only %d writes, want one for each kind of object", writes)
		}
		l.run("--remove-namespace=shop/1")
		l.removed("shop/1").kept("shop/2")
	}
}
