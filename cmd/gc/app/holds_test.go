// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"testing"
	"time"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

const held, unheld = "shop: {hold: true}", "shop: {hold: false}"

// heldShop stores crashes of shop that are far beyond all limits on age, and sets a hold.
func (l *life) heldShop() *life {
	l.t.Helper()
	return l.crashed("shop/1").gc(0, held).after(400*day).gc(0, held).kept("shop/1")
}

func TestHoldKeepsEverything(t *testing.T) {
	runLives(t, map[string]func(*life){
		"beyond the limits on age": func(l *life) {
			l.heldShop().days(2, 0, held).kept("shop/1").counts("shop/1", 2).logs(`hold="shop"`, ` holds="shop"`)
		},
		"the history of removed records": func(l *life) {
			l.create("shop/1").exit("shop/1").gc(0, "").after(40*day).gc(0, "").wantRecords("shop", 0)
			l.after(400*day).gc(0, held).days(3, 0, held).counts("shop/1", 1).delete("shop").gc(0, held).after(400*day).gc(0, held).counts("shop/1", 1)
		},
		"of a deleted namespace, and of all UIDs and clusters": func(l *life) {
			l.crashed("shop/1").crashed("shop/2").gc(0, held).delete("shop").in(green).crashed("shop/3").in(blue).
				days(40, 0, held).kept("shop/1", "shop/2", "shop/3").logs("!earliestRemoval")
		},
		"of a loop": func(l *life) {
			l.create("shop/1")
			for range 30 {
				l.exit("shop/1").core("shop/1", "db-0", mebibyte/8)
			}
			l.days(3, 0, "shop: {hold: true, maxBytes: 1Mi, maxRecordsPerGroup: 1}").kept("shop/1")
		},
		"incomplete dumps, but not unfinished uploads": func(l *life) {
			orphan := storage.Key{Namespace: "shop", Pod: "web-0", Container: "app", ID: storage.NewID(now)}
			l.create("shop/1").writes("shop/1", func(_, _ string, b storage.Bucket) {
				storagetest.Put(l.t, b, orphan.Body(storage.CodecZstd), []byte("core"))
			})
			l.days(2, 0, held).kept("shop/1").logs("incomplete=1", " kept=0")
			inv := &retention.Inventory{Uploads: []storage.Upload{{Key: orphan.Body(storage.CodecZstd), Initiated: now}}}
			policy := retention.Policy{UnfinishedUploadGrace: day, Holds: map[string]bool{"shop": true}}
			if plan := policy.Plan(inv, nil, l.now); len(plan.Actions) != 1 {
				l.t.Errorf("the plan has %d actions, want the unfinished upload", len(plan.Actions))
			}
		},
		"against the flags that remove": func(l *life) {
			l.crashed("shop/1")
			k, c := storagetest.Exit("shop", "1", "web-0", l.now)
			storagetest.PutExit(l.t, &l.objects, k, c, "password")
			refuses := func(entries string) {
				l.unchanged(func() {
					l.gc(2, entries, "--remove-crash=shop/"+c.Name).prints("shop has a hold")
					l.gc(1, entries, "--remove-namespace=shop/1").prints("shop has a hold")
				})
			}
			refuses(held) // not saved yet
			l.gc(0, held)
			refuses("")
			refuses(unheld)
		},
	})
}

func (l *life) release(want int, names string, flags ...string) *life {
	l.t.Helper()
	return l.gc(want, "", append(flags, "--release="+names)...)
}

func TestHoldOutlivesItsEntry(t *testing.T) {
	runLives(t, map[string]func(*life){
		"the entry is lost": func(l *life) {
			l.heldShop().days(8, 0, "").kept("shop/1").logs(`hold="shop"`, "!lowered").gc(0, held)
		},
		"the state is lost too": func(l *life) {
			_, err := l.heldShop().objects.Delete(l.t.Context(), retention.StateKey(blue))
			required.NoError(l.t, err)
			l.days(8, 0, "").kept("shop/1")
		},
		"a new cluster": func(l *life) { l.heldShop().in(green).days(8, 0, "").gc(0, "", confirm, "--max-age=1d").kept("shop/1") },
		"a run by hand": func(l *life) {
			l.heldShop().in(unknown).gc(0, "", confirm, "--max-age=1d", "--gone-namespace-grace=0").kept("shop/1")
		},
		"hold: false": func(l *life) {
			l.heldShop().gc(0, unheld, confirm, "--max-age=1d").days(8, 0, unheld, "--max-delete-percent=100").kept("shop/1").logs(` holds="shop"`)
		},
		"a dry run of a prune": func(l *life) {
			l.heldShop().unchanged(func() { l.gc(0, unheld, "--dry-run").prints("Would keep 1 dump,").logs(` holds="shop"`) })
		},
		"a dry run of a release": func(l *life) {
			l.heldShop().unchanged(func() { l.release(0, "shop", "--dry-run") }).days(2, 0, "").kept("shop/1")
		},
		"a release in another cluster": func(l *life) {
			l.heldShop().in(green).release(1, "shop").prints("stays held by the cluster blue").days(2, 0, "").kept("shop/1")
		},
		"a release before the first prune of its cluster": func(l *life) {
			l.crashed("shop/1").gc(0, "", "--hold=shop").in(green).release(1, "shop").holds("shop")
		},
		"a release by hand": func(l *life) {
			l.heldShop().in(unknown).release(1, "shop").prints("gc cannot list the namespaces").in(blue).days(2, 0, "").kept("shop/1")
		},
		"a run that cannot read its state": func(l *life) {
			l.heldShop().failing(fails(storage.ErrUnavailable, storagetest.OpOpen))
			l.gc(3, held).logs(`hold="shop"`, ` holds="shop"`)
		},
		"a store that does not delete the hold": func(l *life) {
			l.heldShop().failing(failsFor(storagetest.OpDelete, "_gc/holds/shop/blue.json", storage.ErrDenied))
			l.release(3, "shop").prints("end the hold of shop").gc(0, "").kept("shop/1")
		},
	})
}

func TestReleaseEndsAHold(t *testing.T) {
	runLives(t, map[string]func(*life){
		"in its cluster": func(l *life) {
			l.heldShop().release(0, "shop").kept("shop/1").gc(0, "").logs(` holds=""`, "!hold=").days(2, 0, "").removed("shop/1")
		},
		"in another cluster, after its own has stopped": func(l *life) {
			l.heldShop().in(green).after(3*day).release(0, "shop").days(3, 0, "").wantRecords("shop", 0)
		},
		"in two clusters": func(l *life) {
			l.heldShop().in(green).gc(0, held).release(1, "shop").prints("Ended 1 other hold of shop").gc(0, "").kept("shop/1").
				in(blue).release(0, "shop").in(green).gc(0, "").in(blue).days(2, 0, "").removed("shop/1")
		},
		"after the hold of a replaced cluster is deleted": func(l *life) {
			l.heldShop().in(green).release(1, "shop").prints("delete _gc/holds/shop/blue.json from the store")
			_, err := l.objects.Delete(l.t.Context(), "_gc/holds/shop/blue.json")
			required.NoError(l.t, err)
			l.gc(0, "").logs(` holds=""`)
		},
		"and the seven days begin again": func(l *life) {
			l.crashed("shop/1").gc(0, "").delete("shop").days(6, 0, "").gc(0, held).after(10*day).release(0, "shop").gc(0, "").
				days(6, 0, "").kept("shop/1").days(2, 0, "").removed("shop/1")
		},
	})
}

func TestNewHold(t *testing.T) {
	runLives(t, map[string]func(*life){
		"with a misspelled name": func(l *life) {
			l.crashed("shop/1").days(2, 1, "sohp: {hold: true}").logs("correct the name", `namespaces=["sohp"]`, "!hold=").
				gc(0, held).logs(` holds="shop"`)
		},
		"with a misspelled name, and without the cluster": func(l *life) {
			l.crashed("shop/1").in(unknown).gc(1, "sohp: {hold: true}").logs("!hold=").in(blue).gc(1, "sohp: {hold: true}").gc(0, held)
		},
		"without data":          func(l *life) { l.create("shop/1").gc(0, held).delete("shop").gc(0, held).logs(`hold="shop"`) },
		"without a namespace":   func(l *life) { l.crashed("shop/1").in(green).gc(0, held).logs(`hold="shop"`) },
		"of unidentified dumps": func(l *life) { l.gc(0, "_unknown: {hold: true}").gc(0, "").logs(`hold="_unknown"`) },
		"in a dry run":          func(l *life) { l.crashed("shop/1").unchanged(func() { l.gc(0, held, "--dry-run").logs("!hold=") }) },
		"in a full store": func(l *life) {
			l.crashed("shop/1").after(400 * day).failing(fails(storage.ErrFull, storagetest.OpPut))
			l.gc(1, held).kept("shop/1").logs("Failed to save a hold", "!hold=")
		},
		"as people write it": func(l *life) {
			for _, value := range []string{"true", "True", "yes", "on"} {
				newLife(l.t).create("shop/1").gc(0, "shop: {hold: "+value+"}").logs(`hold="shop"`)
			}
			l.crashed("shop/1").after(400 * day).unchanged(func() {
				for _, value := range []string{"", "1", "ture", `"true"`, "[]"} {
					l.gc(2, "shop: {hold: "+value+"}").prints("must be true or false")
					l.gc(2, "shop: {hold: "+value+"}", "--remove-namespace=shop/1")
				}
			})
		},
	})
}

func TestHeldBytesCountForUpToHalfOfTheTotal(t *testing.T) {
	const size = mebibyte/10 - 1000 // ten dumps fit into a mebibyte
	for heldDumps, want := range map[int]struct{ code, others int }{3: {0, 7}, 5: {0, 5}, 11: {1, 5}} {
		l := newLife(t).create("shop/1").create("bank/2")
		for i := range heldDumps {
			l.core("shop/1", fmt.Sprint("db-", i), size)
		}
		for i := range 9 {
			l.after(time.Hour).core("bank/2", fmt.Sprintf("svc%c-0", 'a'+i), size)
		}
		l.gc(want.code, held, "--max-bytes=1Mi").kept("shop/1").logs(fmt.Sprintf(" kept=%d ", heldDumps+want.others))
		if want.code != 0 {
			l.logs("more than half of --max-bytes")
		}
	}
}

func TestHeldLogsDisplaceOthersOnlyUpToHalfOfTheTotal(t *testing.T) {
	e := newEnvironment(t, "shop", "bank")
	e.exits("shop", mebibyte, 9, 10)
	e.exits("bank", mebibyte/5, 1, 2, 3)
	e.want(e.runWithPolicy("namespaces: {"+held+"}", "--max-bytes=1Mi"), exitDone)
	e.contains(e.log, "removedLogs=1 ")
	e.contains(e.log, "keptLogs=4 ")
}

func TestHoldDoesNotHideTheRemovalOfMostOtherData(t *testing.T) {
	e := newEnvironment(t, "shop", "bank")
	for namespace, n := range map[string]int{"shop": 40, "bank": 30} {
		for i := range n {
			e.dump(fmt.Sprintf("%s/pod%d/app", namespace, i), 9*day, 1)
			e.exits(namespace, 1, time.Duration(9+i%20))
			e.podCrash(namespace, 40*day+time.Duration(i)*time.Hour)
		}
	}
	pods := e.pods()
	e.want(e.runWithPolicy("namespaces: {"+held+"}", "--max-age=7h", "--max-crash-age=35d"), exitIncomplete, pods...)
	e.contains(e.log, "dumps=30 ")
	e.contains(e.log, "crashRecords=30 logs=20 ")
}
