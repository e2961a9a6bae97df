// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// hasHistory reports whether a history of the namespace is stored.
func hasHistory(t *testing.T, b storage.Bucket, namespace string) bool {
	for range b.List(t.Context(), history.Prefix+namespace+"/", "") {
		return true
	}
	return false
}

// The namespace a is first in each run, because it never gets a history.
func TestNamespaceWithoutProgressDoesNotTakeTurnOfOthers(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, storage.Bucket){
		"many crashes that cannot be saved": func(t *testing.T, b storage.Bucket) {
			for range 1100 {
				time.Sleep(time.Second)
				crashNow(t, b, "a", "a-1", "here", false)
			}
		},
		"only a damaged record": func(t *testing.T, b storage.Bucket) {
			k := storage.CrashKey{Namespace: "a", Owner: "a-1", ID: storage.NewID(time.Now()), PodHash: storage.HashPod("web-0")}
			storagetest.Put(t, b, k.Record(), []byte("{"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inDecember(t, func(t *testing.T) {
				b := &storagetest.Faulty{Bucket: &storagetest.Memory{}, Before: func(op storagetest.Op, key string) error {
					if op == storagetest.OpPut && strings.HasPrefix(key, history.Prefix+"a/") {
						return storage.ErrRefused
					}
					return nil
				}}
				prepare(t, b)
				crashNow(t, b, "b", "b-1", "here", false)
				cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"a": {UID: "a-1"}, "b": {UID: "b-1"}}}
				if _, err := collect(t.Context(), b, Policy{}, cluster); err != nil || !hasHistory(t, b, "b") {
					t.Errorf("namespace b has no history after a run with the error %v", err)
				}
			})
		})
	}
}

// The namespace has more crash records than fit into its history. Those that do not fit stay until
// older ones are removed.
func TestFullHistoryCountsEachCrashOnce(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		const most = 10
		b := &storagetest.Memory{}
		cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"shop": {UID: "s-1"}}}
		policy := Policy{MaxAge: time.Hour, MaxCountedAge: 5 * day}
		var ids []string
		for today := range 40 {
			for i := 0; today < 10 && i < 5; i++ {
				time.Sleep(time.Second)
				crashNow(t, b, "shop", "s-1", "here", i == 0)
				ids = append(ids, storage.NewID(time.Now(), "shop", "s-1", "here", fmt.Sprint(i == 0)))
			}
			time.Sleep(day)
			inv, err := Scan(t.Context(), b)
			required.NoError(t, err)
			s := Sweep{Bucket: b, Cluster: cluster, Policy: policy, Limits: history.Limits{Now: time.Now(), MaxCrashes: most}}
			_, err = s.execute(t.Context(), inv, time.Now())
			required.NoError(t, err)

			saved, err := history.Load(t.Context(), b, "shop", "s-1")
			required.NoError(t, err)
			remembered := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !saved.Contains(id) })
			if n := counted(t, b, "shop", "s-1"); s.Failed > 0 || n != int64(len(ids)) || len(remembered) > most+1 {
				t.Fatalf("day %d: %d failures, %d crashes, %d IDs; want no failure, %d crashes, and at most %d IDs and that of a dump",
					today, s.Failed, n, len(remembered), len(ids), most)
			}
		}
		for o := range b.List(t.Context(), storage.CrashesPrefix, "") {
			t.Errorf("%s was never added to the history", o.Key)
		}
	})
}
