// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// An early release stored the name of the cluster only.
func TestDumpsWithoutClusterUIDBelongToClusterName(t *testing.T) {
	e := newEnvironment(t, "a")
	e.cluster = ""
	e.dump("gone/unknown/main", 20*day, 10)
	e.clusterName = "west"
	e.dump("gone/west/main", 20*day, 10)
	e.clusterName = "east"
	e.dump("gone/east/main", 20*day, 10)
	for range 2 {
		e.want(e.run("--gone-namespace-grace=7d"), exitDone, "east", "unknown", "west")
		e.run("--gone-namespace-grace=7d", "--cluster-name=east", "--dry-run")
		e.now = e.now.Add(8 * day)
	}
	e.run("--gone-namespace-grace=7d", "--cluster-name=east") // finds the namespace missing
	e.now = e.now.Add(8 * day)
	e.want(e.run("--gone-namespace-grace=7d", "--cluster-name=east"), exitDone, "unknown", "west")
}

func TestNamespaceGraceStartsWhenFirstMissed(t *testing.T) {
	e := newEnvironment(t, "a")
	e.dump("gone/pod/main", 300*day, 10)
	for _, passed := range []time.Duration{0, 5 * day, 7 * day} {
		e.now = now.Add(passed)
		e.want(e.run("--gone-namespace-grace=7d"), exitDone, "pod")
	}
	// The namespace is restored and deleted again.
	namespaces := e.client.CoreV1().Namespaces()
	ns, err := namespaces.Get(t.Context(), "a", metav1.GetOptions{})
	if err == nil {
		ns.Name = "gone"
		_, err = namespaces.Create(t.Context(), ns, metav1.CreateOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	e.now = now.Add(8 * day)
	e.want(e.run("--gone-namespace-grace=7d"), exitDone, "pod")
	if err := namespaces.Delete(t.Context(), "gone", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, passed := range []time.Duration{9 * day, 16 * day} {
		e.now = now.Add(passed)
		e.want(e.run("--gone-namespace-grace=7d"), exitDone, "pod")
	}
	e.now = now.Add(17 * day)
	e.want(e.run("--gone-namespace-grace=7d", "--dry-run"), exitDone, "pod")
	e.want(e.run("--gone-namespace-grace=7d"), exitDone)
}

func TestLogAnnouncesTheRemovalOfDeletedAndReplacedNamespaces(t *testing.T) {
	l := newLife(t).crashed("gone/1").crashed("shop/2").delete("gone").create("shop/3")
	start := l.now
	for _, run := range []struct {
		flag       string
		at, begins time.Duration
	}{
		{"--dry-run", 0, 0}, // does not begin the grace period
		{"--dry-run=false", day, day},
		{"--dry-run", 2 * day, day},
		{"--dry-run=false", 8 * day, day},
	} {
		l.now = start.Add(run.at)
		date := func(grace time.Duration) string {
			return ` earliestRemoval="` + start.Add(run.begins+grace).UTC().Format(time.RFC3339)
		}
		l.gc(0, "", run.flag).kept("gone/1", "shop/2").logs("nameExists=false deleted=true"+date(7*day), "nameExists=true deleted=true"+date(30*day))
	}
	l.gc(0, "").gc(0, "").removed("gone/1").gc(0, "").hidden("shop/2 blue true true")
}

func TestNamespaceRuleIsSkippedIfStateCannotBeSaved(t *testing.T) {
	e := newEnvironment(t)
	e.dump("gone/pod/main", 300*day, 10)
	e.dump("gone/old/main", 400*day, 10)
	e.fault = fails(storage.ErrDenied, storagetest.OpPut)
	for range 2 {
		e.want(e.run("--gone-namespace-grace=7d", "--max-age=350d"), exitIncomplete, "pod")
		e.contains(e.log, `skippedRules=["gone-namespace"]`)
		e.contains(e.log, "_gc/kube-system.json: access denied")
		e.now = e.now.Add(10 * day)
	}
}

// The unreadable record may belong to an existing namespace.
func TestNamespaceRuleIsSkippedIfRecordCannotBeRead(t *testing.T) {
	e := newEnvironment(t)
	e.dump("gone-1/first/main", 300*day, 10)
	e.run("--gone-namespace-grace=7d")
	last := e.dump("gone-2/second/main", 300*day, 10)
	e.now = now.Add(8 * day)
	e.fault = func(op storagetest.Op, key string) error {
		if op == storagetest.OpOpen && key == last.Record() {
			return &storage.Error{Op: "open", Key: key, Kind: storage.ErrUnavailable}
		}
		return nil
	}
	e.want(e.run("--gone-namespace-grace=7d"), exitIncomplete, "first", "second")
}
