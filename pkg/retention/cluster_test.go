// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"maps"
	"slices"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestUpdateMissingKeepsPastTimes(t *testing.T) {
	here := &Origin{NamespaceUID: "1", ClusterUID: "here"}
	inv := &Inventory{Dumps: []*Dump{dump("a/p/c/1", day, 1, here), dump("b/p/c/2", day, 1, here), dump("c/p/c/3", day, 1, here), dump("d/p/c/4", day, 1, here)}}
	c := &Cluster{UID: "here", Namespaces: map[string]Namespace{"d": {UID: "1"}}}
	c.UpdateMissing(Policy{GoneNamespaceGrace: time.Hour}, inv, map[string]time.Time{"a/1": now.Add(-day), "b/1": now.Add(365 * day), "c/1": time.Unix(0, 0), "d/1": now.Add(-day)}, now)
	if want := map[string]time.Time{"a/1": now.Add(-day), "b/1": now, "c/1": now}; !maps.Equal(c.Missing, want) {
		t.Errorf("missing: %v, want %v", c.Missing, want)
	}
}

func TestOnlyNamespacesOfThisClusterAreDeleted(t *testing.T) {
	for _, tc := range []struct {
		cluster Cluster
		origin  Origin
		want    bool
	}{
		{Cluster{UID: "1", Name: "east"}, Origin{ClusterUID: "1"}, true},
		{Cluster{UID: "1", Name: "east"}, Origin{ClusterName: "east"}, true},
		{Cluster{UID: "1", Name: "east"}, Origin{ClusterUID: "2"}, false},
		{Cluster{UID: "1", Name: "east"}, Origin{ClusterName: "west"}, false},
		{Cluster{UID: "1", Name: "east"}, Origin{}, false},
		{Cluster{UID: "1"}, Origin{}, false},
		{Cluster{}, Origin{}, false},
	} {
		if got := tc.cluster.gone("a", &tc.origin); got != tc.want {
			t.Errorf("cluster %+v, dump of %+v: deleted is %v, want %v", tc.cluster, tc.origin, got, tc.want)
		}
	}
}

func TestNamespaceWithoutUIDIsNotRecreated(t *testing.T) {
	for uid, from := range map[string]string{"": "2", "1": ""} {
		c := &Cluster{UID: "1", Namespaces: map[string]Namespace{"a": {UID: uid}}}
		if c.gone("a", &Origin{NamespaceUID: from, ClusterUID: "1"}) {
			t.Errorf("the namespace with UID %q counts as recreated for a dump with UID %q", uid, from)
		}
	}
}

// weekOnly returns limits with which the data of a name stays for a week after the deletion of its
// namespace, even if the name exists again. KeepLast exempts the dumps from that age itself.
func weekOnly(names ...string) map[string]Limits {
	limits := map[string]Limits{}
	for _, name := range names {
		limits[name] = Limits{MaxAge: 7 * day, KeepLast: 100, MinRetention: day}
	}
	return limits
}

func TestDumpsOfDeletedAndRecreatedNamespacesAreRemoved(t *testing.T) {
	b := newBucket(t)
	east := Origin{NamespaceUID: "old", ClusterUID: "east"}
	b.commit("gone", "1", 30*day, east)
	west := b.commit("gone", "2", 30*day, Origin{NamespaceUID: "old", ClusterUID: "west"})
	b.commit("again", "3", 30*day, east)
	cur := b.commit("again", "4", 8*day, Origin{NamespaceUID: "cur", ClusterUID: "east"})
	late := b.commit("recently", "5", 30*day, east)
	broken := b.commit("gone", "6", 30*day, east)
	b.put(broken.Record(), "no record", 30*day)
	b.module("gone", "old", "00ff", 30*day)
	b.module("again", "old", "00ff", 11*day)
	want := slices.Concat(b.module("gone", "other", "00ff", 30*day), b.module("again", "cur", "00ff", 8*day), b.module("recently", "old", "00ff", 11*day))
	cluster := &Cluster{
		UID: "east",
		Namespaces: map[string]Namespace{
			"again":    {UID: "cur", Created: now.Add(-10 * day)},
			"recently": {UID: "cur", Created: now.Add(-6 * day)},
		},
		Missing: map[string]time.Time{"gone/old": now.Add(-8 * day), "again/old": now.Add(-8 * day)},
	}
	if _, err := gc(t, b, Policy{GoneNamespaceGrace: 7 * day, Namespaces: weekOnly("again", "recently")}, cluster, now); err != nil {
		t.Fatal(err)
	}
	for _, k := range []storage.Key{west, cur, late, broken} {
		want = append(want, k.Record(), k.Body(storage.CodecZstd), k.Context())
	}
	if got := slices.Collect(maps.Keys(b.Content())); !sameKeys(got, want) {
		t.Errorf("left %q, want %q", got, want)
	}
}

func TestOnlyNecessaryRecordsAreRead(t *testing.T) {
	b := newBucket(t)
	b.commit("exists", "1", 30*day, Origin{})
	gone := b.commit("gone", "2", day, Origin{})
	again := b.commit("made-again", "3", 30*day, Origin{})
	b.module("exists", "1", "00ff", 100*day)
	cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"exists": {UID: "1", Created: now.Add(-90 * day)}, "made-again": {UID: "1", Created: now.Add(-day)}}}
	var read []string
	counting := &storagetest.Faulty{Bucket: b, Before: func(op storagetest.Op, key string) error {
		if op == storagetest.OpOpen {
			read = append(read, key)
		}
		return nil
	}}
	if _, err := gc(t, counting, Policy{GoneNamespaceGrace: 7 * day}, cluster, now); err != nil {
		t.Fatal(err)
	}
	if want := []string{gone.Record(), again.Record()}; !slices.Equal(read, want) {
		t.Errorf("read %q, want %q", read, want)
	}
}
