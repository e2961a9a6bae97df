// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

const (
	ninetyDays = "bank: {maxAge: 90d}"
	typo       = "bank: {maxAge: 90h}"
)

// typoWaits stores crashes of bank and of a held shop, and lowers the limit of bank by mistake.
func (l *life) typoWaits() *life {
	l.t.Helper()
	return l.crashed("bank/2").crashed("shop/1").gc(0, ninetyDays, "--hold=shop").gc(0, ninetyDays).after(20*day).gc(1, typo).kept("bank/2")
}

// code returns the flag with the code of the last run.
func (l *life) code() string {
	l.t.Helper()
	if l.result.Confirm == "" || !l.result.Proceed {
		l.t.Fatalf("the result is %+v, want a code\n%s%s", l.result, l.out, l.log)
	}
	flag := "--confirm=" + l.result.Confirm
	l.prints("To confirm, pass " + flag + ".\n")
	return flag
}

// refuses checks that gc exits with 2, and changes nothing.
func (l *life) refuses(entries string, flags ...string) *life {
	l.t.Helper()
	return l.unchanged(func() { l.gc(2, entries, flags...) })
}

// says checks the message of the last result.
func (l *life) says(want string) *life {
	l.t.Helper()
	if l.result.Message != want {
		l.t.Errorf("the message is %q, want %q\n%s%s", l.result.Message, want, l.out, l.log)
	}
	return l
}

func (l *life) wantNoCode() *life {
	l.t.Helper()
	if l.result.Confirm != "" || strings.Contains(l.out, "--confirm=") {
		l.t.Errorf("the result is %+v, want no code\n%s", l.result, l.out)
	}
	return l
}

func TestReleaseConfirmsNoLimit(t *testing.T) {
	l := newLife(t).typoWaits()
	l.gc(0, typo, "--release=shop", "--dry-run").wantNoCode().gc(0, typo, "--release=shop").days(2, 1, typo).kept("bank/2").holds()
}

func TestCodeOfAPrune(t *testing.T) {
	dryRun := func(l *life) string { return l.typoWaits().gc(1, typo, "--dry-run").code() }
	runLives(t, map[string]func(*life){
		"confirms what it has shown": func(l *life) {
			code := dryRun(l)
			l.says("Would confirm 1 lowered limit, and remove 1 dump, 1 log.").prints("bank: maxAge 90d -> 3d18h\nTo confirm").
				gc(0, typo, code).says("Confirmed 1 lowered limit, and removed 1 dump, 1 log.").kept("shop/1").gc(0, typo, "--dry-run").wantNoCode()
		},
		"works until the end of tomorrow": func(l *life) {
			code := dryRun(l)
			l.now = l.now.Truncate(day).Add(2*day - time.Second)
			l.gc(0, typo, code)
		},
		"expires after tomorrow": func(l *life) {
			code := dryRun(l)
			l.now = l.now.Truncate(day).Add(2 * day)
			l.refuses(typo, code).prints("has expired")
		},
		"survives the first run with the limit, and new crashes": func(l *life) {
			code := l.crashed("bank/2").gc(0, ninetyDays).after(40*day).gc(1, "shop: {hold: true}, "+typo, "--dry-run").code()
			l.crashed("shop/1").after(time.Hour).gc(1, "shop: {hold: true}, "+typo).exit("bank/2").gc(0, "shop: {hold: true}, "+typo, code)
		},
		"does not confirm another value":   func(l *life) { l.refuses("bank: {maxAge: 9h}", dryRun(l)) },
		"does not confirm a further limit": func(l *life) { l.refuses(typo, dryRun(l), "--max-per-container=1") },
		"does not confirm a lower total":   func(l *life) { l.refuses(typo, dryRun(l), "--max-bytes=1Mi") },
		"does not confirm a shorter grace": func(l *life) { l.refuses(typo, dryRun(l), "--gone-namespace-grace=1h") },
		"does not cover a released name": func(l *life) {
			code := dryRun(l)
			l.gc(0, typo, "--release=shop").refuses(typo, code)
		},
		"does not cover a limit that has begun to wait since": func(l *life) {
			code := dryRun(l)
			l.gc(1, typo, "--max-age=1y").refuses(typo, code)
		},
		"saves no hold if it is wrong": func(l *life) { l.refuses("bank: {maxAge: 90h, hold: true}", dryRun(l)) },
		"of a wrong clock does not confirm the removals by age": func(l *life) {
			l.typoWaits().storeTime = l.now.Add(2 * time.Hour)
			code := l.gc(1, typo, "--dry-run").prints("clock is unknown or differs").code()
			l.gc(1, typo, code).says("The store's clock is unknown or differs from gc's, so gc removes nothing by age. Removed 0 dumps.")
			l.storeTime = time.Time{}
			l.refuses(typo, code).kept("bank/2")
		},
		"shows the reason for a large removal": func(l *life) {
			l.typoWaits().create("b/3").store("b", 25, -19*day, mebibyte/4)
			l.gc(1, typo, "--max-bytes=1Mi").contains(l.result.Message, "A large removal waits")
			l.gc(1, typo, "--max-bytes=1Mi", "--dry-run").prints("large removal: bucket has more than 1.0Mi (22 to remove)\n").
				contains(l.result.Message, "Would confirm 1 lowered limit and a large removal")
		},
		"belongs to its cluster": func(l *life) {
			code := dryRun(l)
			l.in(green).refuses(typo, code)
		},
		"belongs to its store": func(l *life) { l.refuses(typo, dryRun(l), "--store=file:///dev").prints("another store") },
		"belongs to a prune": func(l *life) {
			code := dryRun(l)
			l.create("bank/3").refuses(typo, code, "--restore-namespace=bank/2")
			for _, flag := range []string{"--list", "--hold=bank", "--release=shop", "--remove-namespace=bank/2"} {
				l.refuses(typo, code, flag).prints("has no code")
			}
		},
		"must have its format": func(l *life) {
			code := dryRun(l)
			for _, flag := range []string{"--confirm=", "--confirm=true", code + ".", code[:len(code)-1], "--confirm=0123456789abcdeg"} {
				l.refuses(typo, flag).prints("16 hexadecimal digits")
			}
		},
		"is missing if nothing waits": func(l *life) {
			l.crashed("shop/1").gc(0, "").after(31*day).gc(0, "", "--dry-run").wantNoCode()
			if !l.result.Proceed {
				l.t.Errorf("the result is %+v, want proceed", l.result)
			}
		},
		"is missing after an unfinished dry run": func(l *life) {
			l.typoWaits().failing(fails(storage.ErrUnavailable, storagetest.OpOpen))
			if l.gc(3, typo, "--dry-run").wantNoCode(); l.result.Proceed {
				l.t.Errorf("the result is %+v, want no proceed", l.result)
			}
		},
		"shows the limits that fail no run": func(l *life) {
			l.crashed("shop/1").crashed("left/2").gc(0, "shop: {hold: true, maxAge: 0}, left: {maxAge: 90d}").delete("left").gc(0, "").
				gc(0, "", "--dry-run").prints("left: maxAge 90d -> 30d\nshop: maxAge 0 -> 30d\nTo confirm")
		},
		"shows the limits of clusters in a run without one": func(l *life) {
			const noGrace = "--gone-namespace-grace=0"
			code := l.crashed("bank/2").gc(0, ninetyDays).in(unknown).gc(1, "", noGrace, "--dry-run").
				prints("bank, as in the cluster blue: maxAge 90d -> 30d\n").code()
			l.in(blue).gc(0, "bank: {maxAge: 1y}").in(unknown).refuses("", noGrace, code)
		},
	})
}

func TestCodeConfirmsALargeRemovalInAFullStoreThatGetsUploads(t *testing.T) {
	l := newLife(t).create("a/1").create("b/2")
	l.store("b", 25, 60*day, 1)
	code := l.gc(1, "", "--dry-run").says("Would remove 25 dumps.").code()
	l.store("a", 3, 60*day, 1).full()
	l.gc(0, "", code).says("Removed 28 dumps.")
}

func TestCodeOfARestore(t *testing.T) {
	dryRun := func(l *life) string {
		return l.crashed("shop/1").in(green).create("shop/2").restore(0, "shop/1", "--dry-run").code()
	}
	runLives(t, map[string]func(*life){
		"confirms its heir, even in a repeat": func(l *life) {
			code := dryRun(l)
			l.says("Would give the data of 1 name to its present users.").restore(0, "shop/1", code).restore(0, "shop/1", code).inherits("shop/2", "1")
		},
		"does not confirm a later owner": func(l *life) {
			code := dryRun(l)
			l.create("shop/3").refuses("", "--restore-namespace=shop/1", code)
		},
		"does not confirm a further name": func(l *life) {
			code := dryRun(l)
			l.crashed("bank/3").create("bank/4").refuses("", "--restore-namespace=shop/1,bank/3", code)
		},
		"does not confirm a second heir that it has not shown": func(l *life) {
			code := dryRun(l)
			l.in("red").create("shop/3").restore(0, "shop/1").in(green).refuses("", "--restore-namespace=shop/1", code).
				restore(1, "shop/1", "--dry-run").prints("given to shop/3 in the cluster red").
				says("Another cluster has already restored 1 name. Would give the data of 1 name to its present users. The log describes 1 problem.")
			l.restore(0, "shop/1", l.code()).inherits("shop/2", "1")
		},
		"is missing if nothing can be given": func(l *life) {
			if l.crashed("shop/1").delete("shop").restore(1, "shop/1", "--dry-run").wantNoCode(); l.result.Proceed {
				l.t.Errorf("the result is %+v, want no proceed", l.result)
			}
		},
	})
}
