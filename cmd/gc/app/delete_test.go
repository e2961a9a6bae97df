// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// leak is a crash with each kind of object, among others that must stay.
type leak struct {
	*environment
	name, flag string
	key        storage.CrashKey
	keys       []string
	others     map[string]string
}

func newLeak(t *testing.T) *leak {
	l := &leak{environment: newEnvironment(t, "shop")}
	l.key = l.podCrash("shop", time.Hour)
	record := l.files()[l.key.Record()]
	l.deleteRecord(l.key)
	dump := storage.Key{Namespace: "shop", Pod: "web-0", Container: "app", ID: l.key.ID}
	l.dump("shop/web-0/app", 400*day, 1)
	l.exits("shop", 1, 2)
	l.put(dump.Record()+".backup", "of another program", 0)
	l.put(storage.CrashKey{Namespace: "bank", Owner: "shop", ID: dump.ID, PodHash: l.key.PodHash}.Record(), record, 0)
	l.others = l.files()

	l.keys = []string{dump.Record(), dump.Context(), dump.Body(storage.CodecZstd), l.key.Log(), l.key.Record(), l.key.CoreRecord()}
	for _, key := range l.keys {
		l.put(key, record, time.Hour)
	}
	l.name = dump.Name()
	l.flag = "--remove-crash=shop/" + l.name
	return l
}

func (l *leak) wantFiles(code, wantCode int, want map[string]string) {
	l.t.Helper()
	if got := l.files(); code != wantCode || !maps.Equal(got, want) {
		l.t.Errorf("gc exits with %d and leaves %q, want %d and %q\n%s",
			code, slices.Sorted(maps.Keys(got)), wantCode, slices.Sorted(maps.Keys(want)), l.out)
	}
}

func TestNamedCrashIsRemovedWithItsDumpAndLog(t *testing.T) {
	l := newLeak(t)
	all := l.files()
	l.wantFiles(l.run(l.flag, "--dry-run"), exitDone, all)
	for _, key := range l.keys {
		l.contains(l.out, "Would remove "+key+" (")
	}
	l.wantFiles(l.run(l.flag, "--max-age=1d", policyFile(t, "namespaces: {bank: {maxAge: soon}}")), exitDone, l.others)
	for _, key := range l.keys {
		l.contains(l.out, "Removed "+key+" (")
	}
	for _, remains := range []string{"the stack", "heap dump", "stored programs", "versions", "backups"} {
		l.contains(l.out, remains)
	}
	l.wantFiles(l.run(l.flag), exitUsage, l.others)
}

func TestPolicyFileThatCanHideAHoldRemovesNothing(t *testing.T) {
	l := newLeak(t)
	all := l.files()
	for _, content := range []string{"{shop: {hold: true}, pay: {}, pay: {}}", "{shop: {hold: true}", "{shop: {hodl: true}}"} {
		l.wantFiles(l.run(l.flag, policyFile(t, "namespaces: "+content)), exitUsage, all)
	}
	l.wantFiles(l.run(l.flag, "--config=/missing"), exitUsage, all)
	l.contains(l.out, "--config")
}

func TestWrongNameRemovesNothing(t *testing.T) {
	l := newLeak(t)
	all := l.files()
	for value, want := range map[string]string{
		"":                               "must be NAMESPACE/POD.CONTAINER.ID",
		"shop/":                          "must be NAMESPACE/POD.CONTAINER.ID",
		"shop/web-0":                     "must be NAMESPACE/POD.CONTAINER.ID",
		"shop/web-0.app.*":               "must be NAMESPACE/POD.CONTAINER.ID",
		"/" + l.name:                     "must be NAMESPACE/POD.CONTAINER.ID",
		l.name:                           "must be NAMESPACE/POD.CONTAINER.ID",
		"office/" + l.name:               "has no crash",
		"shop/web-1.app." + l.key.ID:     "has no crash",
		"shop/web-0.sidecar." + l.key.ID: "the crash with this ID is " + l.name,
	} {
		l.wantFiles(l.run("--remove-crash="+value, "--max-age=1d"), exitUsage, all)
		l.contains(l.out, want)
	}
}

// addExits stores three further crashes with a log, and returns their names with the namespace.
func (l *leak) addExits() (names []string) {
	for _, k := range l.exits("shop", 1, 3, 4, 5) {
		names = append(names, "shop/web-0.app."+k.ID)
	}
	return names
}

func TestKnownCrashesAreRemovedAndOthersListed(t *testing.T) {
	l := newLeak(t)
	unknown := "office/" + l.name
	flags := []string{"--remove-crash=" + unknown, l.flag, l.flag, "--remove-crash=" + strings.Join(l.addExits(), ",")}
	all := l.files()
	l.wantFiles(l.run(append(flags, "--dry-run")...), exitDone, all)
	l.contains(l.out, "Would remove 4 of 5 crashes")
	l.wantFiles(l.run(flags...), exitDone, l.others)
	l.contains(l.out, "Removed 4 of 5 crashes")
	l.contains(l.out, unknown+": the store has no crash")
	l.wantFiles(l.run(flags...), exitUsage, l.others)
	l.contains(l.out, "shop/"+l.name+": the store has no crash")
}

func TestOneInvalidNameKeepsAllCrashes(t *testing.T) {
	l := newLeak(t)
	all := l.files()
	for _, invalid := range []string{"", "shop/web-0", l.name} {
		l.wantFiles(l.run(l.flag, "--remove-crash="+invalid), exitUsage, all)
		l.wantFiles(l.run(l.flag+","+invalid), exitUsage, all)
		l.contains(l.out, `"`+invalid+`": must be NAMESPACE/POD.CONTAINER.ID`)
	}
}

func TestKilledRemovalOfManyCrashesCanBeRepeated(t *testing.T) {
	const objects = 12
	for allowed := range objects {
		l := newLeak(t)
		flags := []string{store, "--remove-crash=" + strings.Join(l.addExits(), ","), l.flag}
		ctx, kill := context.WithCancel(t.Context())
		deletions := 0
		l.fault = func(op storagetest.Op, _ string) error {
			if op == storagetest.OpDelete {
				if deletions++; deletions > allowed {
					kill()
				}
			}
			return ctx.Err()
		}
		if code := l.runContext(ctx, flags...); code != exitStopped {
			t.Errorf("gc exits with %d when it is stopped after %d objects, want %d", code, allowed, exitStopped)
		}
		kill()
		l.fault = nil
		l.wantFiles(l.run(flags...), exitDone, l.others)
	}
}

func TestDamagedRecordDoesNotKeepOtherNamedCrashes(t *testing.T) {
	l := newLeak(t)
	damaged := l.crash("shop", "shop", time.Minute)
	l.others[damaged.Record()] = l.files()[damaged.Record()]
	l.wantFiles(l.run("--remove-crash=shop/web-0.app."+damaged.ID, l.flag), exitIncomplete, l.others)
	l.contains(l.out, damaged.Record())
}

func TestKilledRemovalOfACrashCanBeRepeated(t *testing.T) {
	for deleted := range len(newLeak(t).keys) {
		l := newLeak(t)
		left := l.files()
		for _, key := range l.keys[:deleted] {
			delete(left, key)
		}
		ctx, kill := context.WithCancel(t.Context())
		l.fault = func(op storagetest.Op, key string) error {
			if op == storagetest.OpDelete && key == l.keys[deleted] {
				kill()
			}
			return ctx.Err()
		}
		l.wantFiles(l.runContext(ctx, store, l.flag), exitStopped, left)
		kill()
		l.fault = nil
		l.wantFiles(l.run(l.flag), exitDone, l.others)
	}
}

func TestCrashIsNotUnknownIfTheStoreFails(t *testing.T) {
	for _, op := range []storagetest.Op{storagetest.OpList, storagetest.OpListDirs, storagetest.OpDelete} {
		l := newLeak(t)
		all := l.files()
		l.fault = fails(storage.ErrDenied, op)
		l.wantFiles(l.run(l.flag), exitUnavailable, all)
		if strings.Contains(l.out, "Removed") {
			t.Errorf("gc claims a removal although %s fails:\n%s", op, l.out)
		}
	}
}

func TestRemovalOfACrashWarnsOfACoreOnItsNode(t *testing.T) {
	l := newLeak(t)
	record := l.files()[l.key.Record()]
	l.run(l.flag)
	for _, uploaded := range [][]string{nil, l.keys[1:3]} { // the record of the dump is written last
		for _, key := range slices.Concat(uploaded, []string{l.key.Record()}) {
			l.put(key, strings.Replace(record, "Missing", "Pending", 1), 0)
		}
		l.wantFiles(l.run(l.flag), exitIncomplete, l.others)
		l.contains(l.out, "has not uploaded the core yet")
	}
}

// For most records of a loop, the plugin shows the log of another one.
func TestRemovalOfARecordWithoutALogSaysWhereTheLogsAre(t *testing.T) {
	e := newEnvironment(t, "shop")
	for k, want := range map[storage.CrashKey]bool{e.exits("shop", 1, 1)[0]: false, e.podCrash("shop", 0): true} {
		e.run("--remove-crash=shop/web-0.app." + k.ID)
		e.contains(e.out, "kubectl get podcrashes -n shop -o custom-columns=")
		if got := strings.Contains(e.out, "has no dump and no log"); got != want {
			t.Errorf("gc says that the crash has no log: %t, want %t\n%s", got, want, e.out)
		}
	}
}

func TestUnidentifiedCrashIsRemovedByTheNameOfItsNode(t *testing.T) {
	l := newLeak(t)
	want := l.files()
	dump := l.dump("_unknown/node-1/unknown", time.Hour, 1)
	l.put(storage.CrashKey{Namespace: dump.Namespace, Owner: dump.Pod, ID: dump.ID}.Record(), "{}", 0)
	l.wantFiles(l.run("--remove-crash=_unknown/"+dump.Name()), exitDone, want)
}

func TestDamagedRecordOfANamedCrashHasAdviceThatWorks(t *testing.T) {
	l := newLeak(t)
	l.run(l.flag)
	l.put(l.key.Record(), "{", 0)
	l.put(l.key.Log(), "secret", 0)
	all := l.files()
	l.wantFiles(l.run(l.flag), exitIncomplete, all)
	l.contains(l.out, l.key.Record())
	l.contains(l.out, "Delete that object")
	l.deleteRecord(l.key)
	l.wantFiles(l.run(l.flag), exitDone, l.others)
}
