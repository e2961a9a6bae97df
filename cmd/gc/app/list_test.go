// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"strings"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/storage/storagetest"
)

// lists checks the rows of --list, with single spaces.
func (l *life) lists(want ...string) *life {
	l.t.Helper()
	l.unchanged(func() { l.gc(0, "", "--list") })
	var got []string
	for line := range strings.Lines(l.out) {
		got = append(got, strings.Join(strings.Fields(line), " "))
	}
	if got, want := strings.Join(got, "\n"), "DATA CLUSTER STATE HOLD\n"+strings.Join(want, "\n"); got != want {
		l.t.Errorf("gc --list prints\n%s\nwant\n%s", got, want)
	}
	return l
}

func TestList(t *testing.T) {
	runLives(t, map[string]func(*life){
		"of one cluster": func(l *life) {
			l.crashed("shop/1").crashed("shop/2").create("db/3").core("db/3", "db-0", 1).gc(0, "").create("idle/4").gc(0, "", "--hold=shop,idle,_unknown").
				lists("_unknown - - yes", "db/3 blue visible no", "idle - - yes", "shop/1 blue deleted yes", "shop/2 blue visible yes")
		},
		"of a replaced cluster": func(l *life) {
			l.crashed("shop/1").crashed("shop/2").gc(0, "").in(green).create("shop/3").lists("shop/1 blue deleted no", "shop/2 blue hidden no").
				restore(0, "shop/2").lists("shop/1 blue deleted no", "shop/2 blue visible no", "shop/3 green visible no")
		},
		"with a UID that a hidden one has inherited": func(l *life) {
			l.crashed("shop/1").crashed("shop/2").restore(0, "shop/1").in(green).lists("shop/1 blue hidden no", "shop/2 blue hidden no")
		},
		"without the cluster": func(l *life) {
			l.crashed("shop/1").core("db/2", "db-0", 1).program("ci/3", "00ff", 1).in(unknown).
				lists("ci/3 - unknown no", "db - - no", "shop/1 - unknown no")
		},
		"with dumps that it has not read": func(l *life) {
			l.in(green).create("shop/2").in(blue).create("shop/1").core("shop/1", "db-0", 1).in(green).lists("shop - - no")
		},
		"with a hold that is not saved": func(l *life) {
			l.crashed("shop/1").gc(0, held, "--list").prints("visible  unsaved")
		},
		"of an empty store": func(l *life) { l.gc(0, "", "--list").says("No namespace has data or a hold.") },
	})
}

func TestListReadsNoMoreThanAPrune(t *testing.T) {
	l := newLife(t).crashed("shop/1").crashed("shop/2").crashed("bank/3").gc(0, "")
	reads := func(flag string) int32 {
		var n atomic.Int32
		l.fault = func(op storagetest.Op, key string) error {
			if op == storagetest.OpOpen && !strings.HasPrefix(key, "_") {
				n.Add(1)
			}
			return nil
		}
		l.gc(0, "", flag)
		return n.Load()
	}
	if list, prune := reads("--list"), reads("--dry-run"); list > prune || list == 0 {
		t.Errorf("--list reads %d descriptions, want some, and at most the %d of a prune", list, prune)
	}
}

func TestUIDOfADescriptionIsNotOffered(t *testing.T) {
	const forged = `x'}, {op: add}`
	l := newLife(t).core("shop/"+forged, "db-0", 1).crashed("shop/1")
	l.cluster = forged
	l.core("bank/2", "db-0", 1).in(blue).gc(0, "").logs("!op: add").hidden("bank/2  false false", "shop/ blue true true").
		lists("bank/2 - hidden no", "shop blue deleted no", "shop/1 blue visible no").erase(1, "shop/1").prints("without a UID below shop/ (1)")
	if strings.Contains(l.out, "op: add") {
		t.Errorf("the erasure prints the forged UID:\n%s", l.out)
	}
}
