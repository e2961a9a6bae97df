// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
)

// gc creates and executes a plan, like the program gc.
func gc(t *testing.T, b storage.Bucket, p Policy, cluster *Cluster, at time.Time) (Result, error) {
	t.Helper()
	inv, err := Scan(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	if err := inv.ScanUploads(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	if cluster != nil {
		if err := cluster.ReadOrigins(t.Context(), b, inv); err != nil {
			t.Fatal(err)
		}
		cluster.UpdateMissing(Policy{GoneNamespaceGrace: time.Hour}, inv, cluster.Missing, at)
	}
	// A dry run leaves the histories unchanged. The plans are executed nevertheless.
	return (&Sweep{Bucket: b, Cluster: cluster, Policy: p, DryRun: true}).execute(t.Context(), inv, at)
}

func TestUnrelatedObjectsAreNotRemoved(t *testing.T) {
	b := newBucket(t)
	dump := b.commit("a", "1", 100*day, Origin{})
	foreign := []string{
		"README", "a/pod/main/notes.txt", dump.Dir() + dump.ID + ".core.xz", dump.Dir() + dump.ID + ".JSON", dump.Dir() + "x" + dump.ID + ".json",
		"A/pod/main/" + dump.ID + ".json", "a/pod/" + dump.ID + ".core", "a/pod/main/deeper/" + dump.ID + ".core", "a/pod/main/99991399t000000z-0123456789.core",
		strings.Repeat("a", 64) + "/pod/main/" + dump.ID + ".core", dump.Dir() + dump.ID + ".context.tar",
		"_modules/a/u/00ff.core", "_modules/a/u/00fF.zst", "_modules/a/00ff.zst", "_modules/_unknown/u/00ff.zst",
		"_unknown/node/main/" + dump.ID + ".core", "_other/node/unknown/" + dump.ID + ".core",
	}
	for _, key := range foreign {
		b.put(key, "foreign "+key, 1000*day)
	}
	want := b.Content()
	delete(want, dump.Record())
	delete(want, dump.Body(storage.CodecZstd))
	delete(want, dump.Context())

	everything := Policy{MaxAge: 1, MaxBytes: 1, MaxPerContainer: 1, MaxTotalBytes: 1, OrphanGrace: 1, UnfinishedUploadGrace: 1, GoneNamespaceGrace: 1}
	if _, err := gc(t, b, everything, &Cluster{UID: "here"}, now); err != nil {
		t.Fatal(err)
	}
	if got := b.Content(); !maps.Equal(got, want) {
		t.Errorf("left: %q\nwant: %q", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)))
	}
}

func TestChangedLeftoverIsSkipped(t *testing.T) {
	p := Policy{OrphanGrace: day}
	for name, change := range map[string]func(*bucket, storage.Key){
		"its record was written":      func(b *bucket, k storage.Key) { b.put(k.Record(), "{}", 0) },
		"its body was written again":  func(b *bucket, k storage.Key) { b.age(k.Body(storage.CodecNone), 0) },
		"a context was added":         func(b *bucket, k storage.Key) { b.put(k.Context(), "", 2*day) },
		"an unknown object was added": func(b *bucket, k storage.Key) { b.put(k.Dir()+k.ID+".core.xz", "x", 0) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBucket(t)
			k := storage.Key{Namespace: "a", Pod: "p", Container: "c", ID: storage.NewID(now)}
			b.put(k.Body(storage.CodecNone), "core", 2*day)
			inv, err := Scan(t.Context(), b)
			if err != nil {
				t.Fatal(err)
			}
			plan := p.Plan(inv, nil, now)
			change(b, k)
			want := b.Content()
			result, err := plan.Execute(t.Context(), b)
			if err != nil || result.Skipped != 1 {
				t.Errorf("result %+v, error %v", result, err)
			}
			if got := b.Content(); !maps.Equal(got, want) {
				t.Errorf("left %q, want %q", got, want)
			}
		})
	}
}

func TestModuleThatWasStoredAgainIsSkipped(t *testing.T) {
	b := newBucket(t)
	expired := b.module("a", "u", "00", 9*day)
	again := b.module("a", "u", "01", 9*day)
	uploading := b.module("a", "u", "02", 9*day)
	inv, err := Scan(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	plan := Policy{MaxAge: day}.Plan(inv, nil, now)
	b.module("a", "u", "01", 0)
	b.age(uploading[0], 0) // the node has not written the description yet
	result, err := plan.Execute(t.Context(), b)
	if err != nil || result.Skipped != 2 || result.Removed[RuleMaxAge].N != 1 {
		t.Errorf("result %+v, error %v", result, err)
	}
	if got, want := slices.Collect(maps.Keys(b.Content())), append(again, uploading...); !sameKeys(got, want) {
		t.Errorf("left %q, want %q and none of %q", got, want, expired)
	}
}

func TestLeftoversAndUploadsAreRemovedAfterGracePeriod(t *testing.T) {
	b := newBucket(t)
	key := func(id string) storage.Key {
		return storage.Key{Namespace: "a", Pod: "p", Container: "c", ID: storage.NewID(now, id)}
	}
	b.put(key("old body").Body(storage.CodecZstd), "x", 25*time.Hour)
	b.put(key("body").Body(storage.CodecZstd), "x", 23*time.Hour)
	b.put(key("old context").Context(), "x", 25*time.Hour)
	b.put(key("context").Context(), "x", 23*time.Hour)
	b.put(key("context of a new body").Context(), "x", 25*time.Hour)
	b.put(key("context of a new body").Body(storage.CodecZstd), "x", 23*time.Hour)
	b.put(key("old record").Record(), "x", 25*time.Hour)
	b.put(key("old record").Context(), "x", 25*time.Hour)
	b.put(key("record").Record(), "x", 23*time.Hour)
	for name, age := range map[string]time.Duration{"old": 25 * time.Hour, "new": 23 * time.Hour} {
		b.unfinished(key(name).Body(storage.CodecZstd), age)
	}
	b.unfinished("not/of/the-layout", 25*time.Hour)
	b.put("_modules/a/u/01.zst", "x", 25*time.Hour)
	b.put("_modules/a/u/02.zst", "x", 23*time.Hour)
	b.put("_modules/a/u/03.json", "x", 25*time.Hour)
	b.put("_modules/a/u/04.json", "x", 23*time.Hour)
	b.unfinished("_modules/a/u/05.zst", 25*time.Hour)
	b.unfinished("_modules/a/u/06.zst", 23*time.Hour)
	crash := storage.CrashKey{Namespace: "a", Owner: "u", ID: key("crash").ID, PodHash: storage.HashPod("pod")}
	b.unfinished(crash.Record(), 25*time.Hour)
	b.unfinished(crash.CoreRecord(), 23*time.Hour)

	if _, err := gc(t, b, Policy{OrphanGrace: day, UnfinishedUploadGrace: day}, nil, now); err != nil {
		t.Fatal(err)
	}
	if got, want := slices.Sorted(maps.Keys(b.Content())), []string{
		key("body").Body(storage.CodecZstd), key("record").Record(), key("context").Context(),
		key("context of a new body").Context(), key("context of a new body").Body(storage.CodecZstd),
		"_modules/a/u/02.zst", "_modules/a/u/04.json",
	}; !sameKeys(got, want) {
		t.Errorf("objects %q, want %q", got, want)
	}
	var uploads []string
	for u, err := range b.Uploads(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		uploads = append(uploads, u.Key)
	}
	if want := []string{key("new").Body(storage.CodecZstd), "not/of/the-layout", "_modules/a/u/06.zst", crash.CoreRecord()}; !sameKeys(uploads, want) {
		t.Errorf("uploads %q, want %q", uploads, want)
	}
}

func TestUnidentifiedDumpsExpireByAgeOnly(t *testing.T) {
	b := newBucket(t)
	old := b.commit(storage.UnknownNamespace, "1", 30*day, Origin{})
	young := b.commit(storage.UnknownNamespace, "2", 9*day, Origin{})
	p := Policy{MaxAge: 20 * day, GoneNamespaceGrace: 7 * day}
	if _, err := gc(t, b, p, &Cluster{UID: "here"}, now); err != nil {
		t.Fatal(err)
	}
	if got, want := slices.Collect(maps.Keys(b.Content())), []string{young.Record(), young.Body(storage.CodecZstd), young.Context()}; !sameKeys(got, want) {
		t.Errorf("left %q, want %q and no object of %s", got, want, old.Record())
	}
}

func TestContextBytesCount(t *testing.T) {
	b := newBucket(t)
	b.commit("a", "1", day, Origin{})
	inv, err := Scan(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	var want int64
	for _, data := range b.Content() {
		want += int64(len(data))
	}
	if len(inv.Dumps) != 1 || inv.Dumps[0].Bytes != want || len(inv.Dumps[0].keys().others) != 2 || inv.Unrelated.N != 0 {
		t.Errorf("got %+v, want one dump of %d bytes", inv, want)
	}
}
