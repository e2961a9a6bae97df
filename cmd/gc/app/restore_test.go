// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestRestoreCountsEachCrashOnce(t *testing.T) {
	runLives(t, map[string]func(*life){
		"before and after gc has counted them": func(l *life) {
			l.crashed("shop/1").gc(0, "").exit("shop/1").create("shop/2").gc(0, "").counts("shop/2", 0).
				restore(0, "shop/1").prints("Gave the data of shop/1 to shop/2 (dumps: 1)").inherits("shop/2", "1").counts("shop/2", 3).
				days(2, 0, "").counts("shop/2", 3).kept("shop/1").logs("namespacesWithHiddenData=0")
		},
		"in a namespace with new crashes": func(l *life) {
			l.crashed("shop/1").crashed("shop/2").gc(0, "").exit("shop/2").restore(0, "shop/1").counts("shop/2", 5).gc(0, "").counts("shop/2", 5)
		},
		"after a repeat, even when the IDs are forgotten": func(l *life) {
			l.crashed("shop/1").crashed("shop/2").restore(0, "shop/1").unchanged(func() { l.restore(0, "shop/1") }).
				gc(0, "").after(70*day).days(3, 0, "").restore(0, "shop/1").counts("shop/2", 4)
		},
		"of two earlier UIDs, long ago": func(l *life) {
			l.crashed("shop/1").gc(0, "").crashed("shop/2").exit("shop/2").gc(0, "").after(70*day).days(2, 0, "shop: {maxAge: 0}", confirm).
				create("shop/3").restore(0, "shop/1").restore(0, "shop/2").counts("shop/3", 5)
		},
		"if the heir had the same bug first": func(l *life) {
			l.in(green).create("shop/2").exit("shop/2").gc(0, "").in(blue).create("shop/1").exit("shop/1").exit("shop/1").gc(0, "").
				after(70*day).days(2, 0, "").in(green).days(2, 0, "").restore(0, "shop/1").counts("shop/2", 3).
				days(2, 0, "").restore(0, "shop/1").counts("shop/2", 3)
		},
		"there and back after weeks": func(l *life) {
			l.create("shop/1").exit("shop/1").gc(0, "").in(green).create("shop/2").restore(0, "shop/1").exit("shop/2").exit("shop/2").gc(0, "").
				in(blue).exit("shop/1").days(20, 0, "").restore(0, "shop/2").counts("shop/1", 4)
		},
		"after a late upload and a repeat": func(l *life) {
			l.crashed("shop/1").create("shop/2").restore(0, "shop/1").exit("shop/1").restore(0, "shop/1").counts("shop/2", 3)
		},
		"twice in a row": func(l *life) {
			l.crashed("shop/1").crashed("shop/2").restore(0, "shop/1").crashed("shop/3").restore(0, "shop/2").
				inherits("shop/3", "1 2").counts("shop/3", 6).restore(0, "shop/1").gc(0, "").counts("shop/3", 6).hidden()
		},
		"through a namespace without crashes": func(l *life) {
			l.program("shop/1", "00ff", 1).create("shop/2").restore(0, "shop/1").create("shop/3").restore(0, "shop/2").inherits("shop/3", "1 2")
		},
		"there and back": func(l *life) {
			l.crashed("shop/1").gc(0, "").in(green).create("shop/2").restore(0, "shop/1").exit("shop/2").core("shop/2", "db-1", 1).gc(0, "").
				in(blue).restore(0, "shop/2").inherits("shop/1", "2").counts("shop/1", 4).gc(0, "").counts("shop/1", 4).hidden()
		},
		"there and back, if the new cluster has crashed first": func(l *life) {
			l.in(green).crashed("shop/2").gc(0, "").in(blue).crashed("shop/1").gc(0, "").
				in(green).restore(0, "shop/1").counts("shop/2", 4).in(blue).restore(0, "shop/2").counts("shop/1", 4)
		},
	})
}

func TestRestoreGivesNothingToAStranger(t *testing.T) {
	runLives(t, map[string]func(*life){
		"in the same cluster": func(l *life) {
			l.crashed("shop/1").create("shop/2").restore(0, "shop/1").create("shop/3").inherits("shop/3", "").
				unchanged(func() {
					l.restore(1, "shop/1").prints("given to shop/2 in this cluster").restore(1, "shop/1", confirm)
				})
		},
		"in the next cluster": func(l *life) {
			l.crashed("shop/1").in(green).create("shop/2").restore(0, "shop/1").in("red").create("shop/3").
				unchanged(func() { l.restore(1, "shop/1").prints("given to shop/2 in the cluster green") }).
				restore(0, "shop/1", confirm).inherits("shop/3", "1")
		},
		"with two UIDs of one name": func(l *life) {
			l.crashed("shop/1").crashed("shop/2").crashed("bank/3").in(green).create("shop/4").create("bank/5").
				restore(1, "shop/1,shop/2,bank/3", confirm).prints("one at a time").inherits("shop/4", "").inherits("bank/5", "3")
		},
		"if the namespace does not exist": func(l *life) {
			l.crashed("shop/1").delete("shop").unchanged(func() { l.restore(1, "shop/1").prints("create it first") })
		},
		"if the cluster is unknown": func(l *life) {
			l.crashed("shop/1").in(unknown).unchanged(func() { l.restore(3, "shop/1").prints("list namespaces") })
		},
		"in a dry run": func(l *life) {
			l.crashed("shop/1").create("shop/2").unchanged(func() { l.restore(0, "shop/1", "--dry-run").prints("Would give the data of shop/1") })
		},
	})
}

func TestValuesOfTheFlagsForNamespaces(t *testing.T) {
	l := newLife(t).crashed("shop/1").create("shop/2")
	l.unchanged(func() {
		for _, flag := range []string{"--restore-namespace=", "--remove-namespace="} {
			for _, value := range []string{"", ",", "shop", "shop/", "/1", "shop/1,bank", "shop/1,,", "shop/1/2", "shop/*", "_unknown/1", "../1"} {
				l.gc(2, "", flag+value).prints("must be NAME/UID")
			}
			l.gc(1, "", flag+"shop/11,bank/1").prints("Skipped shop/11: it has no data").prints("Skipped bank/1")
			l.gc(2, "", flag+"shop/1", "--remove-crash=shop/web-0.app.20261228t172056z-5e9adb6365")
		}
		l.gc(2, "", "--restore-namespace=shop/1", "--remove-namespace=shop/1")
	})
	l.restore(0, "bank/9, shop/9,shop/1\r,shop/1,\n").inherits("shop/2", "1").unchanged(func() { l.restore(0, "shop/2") })
}

func TestRestoredDataFollowsItsHeir(t *testing.T) {
	const ageless = "shop: {maxAge: 0}"
	runLives(t, map[string]func(*life){
		"in the same cluster": func(l *life) {
			l.crashed("shop/1").delete("shop").days(6, 0, ageless).crashed("shop/2").restore(0, "shop/1").days(9, 0, ageless).
				delete("shop").days(7, 0, ageless).kept("shop/1", "shop/2").days(2, 0, ageless).removed("shop/1", "shop/2")
		},
		"that is deleted before the next run": func(l *life) {
			l.crashed("shop/1").create("shop/2").days(10, 0, "").restore(0, "shop/1").delete("shop").days(7, 0, "").kept("shop/1").
				days(3, 0, "").removed("shop/1")
		},
		"blue deletes its namespace": func(l *life) {
			l.crashed("shop/1").gc(0, "").in(green).create("shop/2").restore(0, "shop/1").in(blue).delete("shop").days(10, 0, "").kept("shop/1")
		},
		"green deletes its namespace": func(l *life) {
			l.crashed("shop/1").in(green).create("shop/2").restore(0, "shop/1").delete("shop").days(10, 0, "").kept("shop/1").in(blue).gc(0, "").kept("shop/1")
		},
	})
}

func TestOneJobRestoresAReplacedCluster(t *testing.T) {
	l := newLife(t)
	for i := range 200 {
		tenant := fmt.Sprintf("team%d/old%d", i, i)
		l.in(blue).create(tenant)
		k, c := storagetest.Exit(fmt.Sprint("team", i), fmt.Sprint("old", i), "web-0", l.now)
		c.Spec.ClusterUID = blue
		storagetest.PutExit(t, dating{&l.objects, l.environment}, k, c, "log")
		l.in(green).create(fmt.Sprintf("team%d/new%d", i, i))
	}
	var values []string
	for _, m := range hiddenLine.FindAllStringSubmatch(l.gc(0, "").logs("namespacesWithHiddenData=200").log, -1) {
		values = append(values, m[1])
	}
	l.restore(0, strings.Join(values, ",")).inherits("team199/new199", "old199").counts("team7/new7", 1).
		gc(0, "").logs("namespacesWithHiddenData=0").hidden()
}

func TestRestoresOfDifferentNamesCanOverlap(t *testing.T) {
	l := newLife(t)
	for i := range 8 {
		l.crashed(fmt.Sprintf("team%d/old%d", i, i)).create(fmt.Sprintf("team%d/new%d", i, i))
	}
	started := 0
	next := func(op storagetest.Op, _ string) error { // each write of a restore waits for a further one
		if op == storagetest.OpPut && started < 8 {
			started++
			l.restore(0, fmt.Sprintf("team%d/old%d", started-1, started-1))
		}
		return nil
	}
	l.fault = next
	_ = next(storagetest.OpPut, "")
	for i := range 8 {
		heir := fmt.Sprintf("team%d/new%d", i, i)
		l.inherits(heir, storage.UIDs(fmt.Sprint("old", i))).counts(heir, 2)
	}
}

func TestRestoreBeginsAgainIfGCSavesTheHistoryMeanwhile(t *testing.T) {
	l := newLife(t).crashed("shop/1").crashed("shop/2")
	interrupted := false
	l.fault = func(op storagetest.Op, key string) error {
		if op == storagetest.OpPut && strings.HasPrefix(key, history.Prefix) && !interrupted {
			interrupted = true
			l.gc(0, "")
		}
		return nil
	}
	l.restore(0, "shop/1").counts("shop/2", 4)
}

func TestRestoreWithADamagedHistoryContinues(t *testing.T) {
	l := newLife(t).crashed("shop/1").crashed("bank/2").create("shop/3").create("bank/4")
	l.put(history.Key{Namespace: "shop", NamespaceUID: "1", Number: 1}.String(), "{", 0)
	l.restore(1, "shop/1,bank/2").prints("its groups do not count").inherits("shop/3", "1").counts("bank/4", 2)
}

func TestRepeatFinishesAKilledRestore(t *testing.T) {
	for writes, killed := 0, true; killed; writes++ {
		l := newLife(t).crashed("shop/1").crashed("shop/2").restore(0, "shop/1").crashed("shop/3").gc(0, "")
		killed = l.dies(writes, func() { l.run("--restore-namespace=shop/2") })
		if !killed && writes < 4 {
			t.Errorf("the restore has only %d writes, want two grants, a history and its removal", writes)
		}
		l.gc(0, "").restore(0, "shop/2").inherits("shop/3", "1 2").counts("shop/3", 6).gc(0, "").counts("shop/3", 6)
	}
}
