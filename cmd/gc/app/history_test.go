// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// firstHistory is the first object with the history of the namespace shop.
const firstHistory = "_gc/history/shop/shop/0000000001.json"

// podCrash stores the record of a crash without a core.
func (e *environment) podCrash(namespace string, age time.Duration) storage.CrashKey {
	e.t.Helper()
	k := e.crash(namespace, namespace, age)
	e.put(k.Record(), `{"apiVersion": "coredump.example.io/v1alpha1", "kind": "PodCrash", "spec": {"podName": "web-0", "containerName": "app",
		"namespaceUID": "`+namespace+`", "clusterUID": "kube-system", "process": {"time": null}}, "status": {"core": {"state": "Missing"}}}`, age)
	return k
}

// counted returns the number of crashes in the groups of a namespace, as the API serves them.
func (e *environment) counted(namespace, uid string) (n int) {
	e.t.Helper()
	groups, err := history.NewReader(storage.NewDumps(&e.objects)).Groups(e.t.Context(), namespace, uid)
	required.NoError(e.t, err)
	for _, g := range groups {
		n += int(g.Status.Count)
	}
	return n
}

func TestCrashRecordIsRemovedAfterEarlierRunHasCountedIt(t *testing.T) {
	e := newEnvironment(t, "shop")
	old := e.podCrash("shop", 31*day)
	young := e.podCrash("shop", 28*day)
	e.want(e.run(), exitDone)
	if files := e.files(); files[old.Record()] == "" || files[firstHistory] == "" {
		t.Fatalf("after the first run: %q", slices.Sorted(maps.Keys(files)))
	}
	e.put(firstHistory, e.files()[firstHistory], 0) // sets its time
	e.now = now.Add(day)
	before := e.files()
	e.want(e.run("--dry-run"), exitDone)
	e.contains(e.out, "_crashes/shop/shop/")
	e.contains(e.out, "older than 30d, and counted in the history")
	if files := e.files(); !maps.Equal(files, before) {
		t.Errorf("the dry run left %q", slices.Sorted(maps.Keys(files)))
	}
	e.want(e.run(), exitDone)
	if files := e.files(); files[old.Record()] != "" || files[young.Record()] == "" || files[firstHistory] != "" || len(files) != 4 {
		t.Errorf("after the second run: %q", slices.Sorted(maps.Keys(files)))
	}
}

// The history of shop has the maximum size. It still contains the IDs of crashes without a
// record.
func TestFullHistoryKeepsCounting(t *testing.T) {
	e := newEnvironment(t, "shop", "web")
	const counted = 1_118_000
	var full strings.Builder
	fmt.Fprintf(&full, `{"version":1,"groups":[{"metadata":{"name":"web-1"},"status":{"count":%d,"lastTime":%q},"crashes":[`,
		counted, now.Add(-40*day).Format(time.RFC3339))
	crashed := now.Add(-40 * day).Format("20060102t150405z")
	for i := range counted {
		fmt.Fprintf(&full, `"%s-%010x",`, crashed, i)
	}
	e.put(firstHistory, strings.TrimSuffix(full.String(), ",")+"]}]}", 2*day)
	for i := range 1100 {
		e.podCrash("shop", time.Duration(i+1)*time.Minute)
	}
	e.podCrash("web", time.Hour)
	for range 2 { // one for each namespace
		e.want(e.run(), exitDone)
	}
	for key := range e.files() {
		if strings.HasPrefix(key, storage.CrashesPrefix) {
			if _, err := e.objects.Delete(t.Context(), key); err != nil {
				t.Fatal(err)
			}
		}
	}
	for namespace, want := range map[string]int64{"shop": counted + 1100, "web": 1} {
		groups, err := history.NewReader(storage.NewDumps(&e.objects)).Groups(t.Context(), namespace, namespace)
		var got int64
		for _, g := range groups {
			got += g.Status.Count
		}
		if err != nil || got != want {
			t.Errorf("the history of %s counts %d crashes (%v), want %d", namespace, got, err, want)
		}
	}
}

func TestCrashRecordsStayIfHistoryCannotBeWritten(t *testing.T) {
	e := newEnvironment(t, "shop", "web")
	e.podCrash("shop", 31*day)
	e.podCrash("web", 31*day)
	e.fault = fails(storage.ErrDenied, storagetest.OpPut)
	before := e.files()
	for range 2 {
		e.want(e.run(), exitIncomplete)
		if n := strings.Count(e.log, "gc has no permission"); n != 1 || !maps.Equal(e.files(), before) {
			t.Errorf("%d messages, left %q", n, e.files())
		}
	}
}
