// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// holds checks the holds in the last result.
func (l *life) holds(want ...string) *life {
	l.t.Helper()
	if r := l.result; r.HoldCount == nil || *r.HoldCount != len(want) || !slices.Equal(r.Holds, want) {
		l.t.Errorf("the result is %s, want the holds %q", r.Encode(), want)
	}
	return l
}

func TestHoldCommand(t *testing.T) {
	runLives(t, map[string]func(*life){
		"keeps everything, and can be repeated": func(l *life) {
			l.crashed("shop/1").gc(0, "", "--hold=shop").says("shop is held.").holds("shop").
				unchanged(func() { l.gc(0, "", "--hold=shop").says("shop is held.") }).
				after(400*day).days(2, 0, "").kept("shop/1").holds("shop")
			if content, saved := l.files()["_gc/holds/shop/blue.json"]; !saved || content != "{}" {
				l.t.Errorf("the hold is %q, want the object that release 0.13.0 writes", content)
			}
		},
		"continues after a misspelled name": func(l *life) {
			l.create("shop/1").crashed("left/2").delete("left").gc(1, "", "--hold=sohp, shop,", "--hold=left,_unknown").
				prints("sohp is not held").says("shop, left, _unknown are held. The log describes 1 problem.").holds("_unknown", "left", "shop")
		},
		"ignores the policy file": func(l *life) { l.create("shop/1").gc(0, "shop: {maxAge: soon", "--hold=shop").holds("shop") },
		"without the cluster": func(l *life) {
			l.crashed("shop/1").create("bank/2").in(unknown).gc(1, "", "--hold=shop,bank").prints("does not know whether the namespace exists").
				prints("any cluster with this store can release").
				in(blue).after(400*day).gc(0, "").kept("shop/1").release(0, "shop").holds()
		},
		"in a full store": func(l *life) {
			l.crashed("shop/1").failing(fails(storage.ErrFull, storagetest.OpPut))
			l.gc(1, "", "--hold=shop").holds().contains(l.result.Message, "shop is not held. Set hold: true")
		},
		"in a dry run": func(l *life) {
			l.create("shop/1").unchanged(func() { l.gc(0, "", "--hold=shop", "--dry-run").says("Would hold shop.") })
		},
		"with invalid names": func(l *life) {
			l.create("shop/1").gc(0, "", "--hold=shop")
			for _, value := range []string{"", ",", "shop/1", "shop,*", "Shop", "../shop"} {
				l.refuses("", "--hold="+value).prints("kubectl coredump admin hold (gc --hold)").refuses("", "--release="+value)
			}
		},
		"of many names": func(l *life) {
			var names []string
			for i := range 12 {
				names = append(names, fmt.Sprintf("team%02d", i))
				l.create(names[i] + "/1")
			}
			if r := l.gc(0, "", "--hold="+strings.Join(names, ",")).result; *r.HoldCount != 12 || !slices.Equal(r.Holds, names[:10]) {
				l.t.Errorf("the result is %s, want 12 holds and the first ten", r.Encode())
			}
		},
	})
}

func TestReleaseCommand(t *testing.T) {
	runLives(t, map[string]func(*life){
		"counts the dumps that the limits then select": func(l *life) {
			l.crashed("bank/2").heldShop().core("shop/1", "db-1", 1).core("bank/2", "db-1", 1).after(40*day).core("shop/1", "db-2", 1).
				release(0, "shop", "--dry-run").says("Would release shop. The limits then select 2 of its dumps.")
			if !l.result.Proceed || l.result.HoldCount != nil {
				l.t.Errorf("the result is %s, want proceed and no holds", l.result.Encode())
			}
			l.release(0, "shop").says("Released shop.").holds().kept("shop/1")
		},
		"counts the dumps of a deleted namespace": func(l *life) {
			l.crashed("shop/1").delete("shop").gc(0, "").gc(0, "", "--hold=shop").after(8*day).
				release(0, "shop", "--dry-run").says("Would release shop. The limits then select 1 of its dumps.")
		},
		"says when the data of a deleted namespace goes": func(l *life) {
			l.crashed("shop/1").gc(0, "", "--hold=shop").delete("shop").gc(0, "").release(0, "shop", "--dry-run").
				says("Would release shop. The limits then select 0 of its dumps. shop/1 is deleted, so all its data goes on 2026-11-28.")
		},
		"refuses hold: true and a name without a hold, and continues": func(l *life) {
			l.heldShop().create("bank/2").gc(0, "", "--hold=bank").gc(1, held, "--release=shop,ci,bank").
				prints("shop stays held, because it has hold: true").prints("ci has no hold").holds("shop")
		},
		"does not proceed without a hold": func(l *life) {
			if l.create("shop/1").release(1, "shop", "--dry-run"); l.result.Proceed {
				l.t.Errorf("the result is %s, want no proceed", l.result.Encode())
			}
		},
		"refuses a policy file that it cannot read": func(l *life) { l.heldShop().refuses("shop: {hold: true", "--release=shop") },
		"lets a large removal wait": func(l *life) {
			l.create("b/1").gc(0, "", "--hold=b").store("b", 25, 60*day, 1)
			l.days(4, 0, "").release(0, "b").gc(1, "").logs("Postponed removals", " postponed=25 ")
		},
	})
}

func TestLimitOfAHeldNameFailsNoRun(t *testing.T) {
	const unlimited = "shop: {hold: true, maxAge: 0}" // as release 0.13.0 saves it for each hold
	runLives(t, map[string]func(*life){
		"if it waits, until the release": func(l *life) {
			l.create("shop/1").core("shop/1", "db-0", 1).gc(0, unlimited).after(40*day).gc(0, held).release(0, "shop").gc(1, "").kept("shop/1").
				gc(0, "", confirm).says("Confirmed 1 lowered limit, and removed 1 dump.")
		},
		"if it is higher in another cluster": func(l *life) { l.crashed("shop/1").gc(0, unlimited).in(green).days(2, 0, "") },
	})
}
