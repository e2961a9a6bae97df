// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

// loop stores 30 crash records that are some hours old.
func (e *environment) loop(namespace string) {
	for i := range 30 {
		e.podCrash(namespace, 4*time.Hour+time.Duration(i)*time.Minute)
	}
}

func (e *environment) records(namespace string) (n int) {
	for key := range e.files() {
		if strings.HasPrefix(key, storage.CrashesPrefix+namespace+"/") {
			n++
		}
	}
	return n
}

func (e *environment) wantRecords(namespace string, want int) {
	e.t.Helper()
	if got := e.records(namespace); got != want {
		e.t.Errorf("%d crash records of %s remain, want %d\n%s", got, namespace, want, e.log)
	}
}

func TestThinningNeedsItsFlagAndTheRightTime(t *testing.T) {
	const flag = "--max-records-per-group=2"
	e := newEnvironment(t, "shop")
	e.loop("shop")
	for range 2 {
		e.want(e.run(), exitDone)
	}
	e.storeTime = now.Add(day)
	e.want(e.run(flag), exitIncomplete)
	e.storeTime = now
	e.wantRecords("shop", 30)

	before := e.files()
	e.want(e.run(flag, "--dry-run"), exitDone)
	e.contains(e.out, "group has more than 2 records, and the history counts them")
	e.contains(e.log, "removedCrashRecords=27")
	if !maps.Equal(e.files(), before) {
		t.Error("the dry run has changed the bucket")
	}

	file := filepath.Join(t.TempDir(), "gc.prom")
	e.want(e.run(flag, "--metrics-textfile="+file), exitDone)
	e.wantRecords("shop", 3)
	e.contains(e.log, `rule="max-records-per-group"`)
	metrics, err := os.ReadFile(file)
	required.NoError(t, err)
	e.contains(string(metrics), "coredump_gc_thinned_crash_records 27\n")
}

func TestNamespaceCanBeExemptFromThinning(t *testing.T) {
	e := newEnvironment(t, "shop", "forensics")
	e.loop("shop")
	e.loop("forensics")
	for range 2 {
		e.want(e.run("--max-records-per-group=2", policyFile(t, "namespaces: {forensics: {maxRecordsPerGroup: 0}}")), exitDone)
	}
	e.wantRecords("shop", 3)
	e.wantRecords("forensics", 30)
}
