// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// keyCounter counts the keys that lists yield.
type keyCounter struct {
	storagetest.Memory
	keys atomic.Int64
}

func (b *keyCounter) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		for obj, err := range b.Memory.List(ctx, prefix, after) {
			b.keys.Add(1)
			if !yield(obj, err) {
				return
			}
		}
	}
}

// A crash loop has written 40 records an hour for three days. Invalid records are listed like
// others.
func TestNewestCrashesOfLoopAreFoundWithoutListingAll(t *testing.T) {
	t.Parallel()
	const perDay = 40 * 24
	b := &keyCounter{}
	var all []string // newest first
	add := func(key string) {
		storagetest.Put(t, b, key, []byte("invalid"))
		all = append(all, key)
	}
	for i := range 3 * perDay {
		id := storage.NewID(time.Now().Add(-time.Duration(i) * 90 * time.Second))
		if i%500 == 1 {
			add(storage.Key{Namespace: "shop", Pod: "loop", Container: "app", ID: id}.Record())
		} else {
			add(storage.CrashKey{Namespace: "shop", Owner: "uid-1", ID: id, PodHash: storage.HashPod("loop")}.Record())
		}
	}
	for _, scope := range []storage.Scope{{Namespace: "shop"}, {Namespace: "shop", Pod: "loop", NamespaceUID: "uid-1"}} {
		// The caller needs more than it has expected if its selector rejects some.
		for _, needed := range []int{2, len(all)} {
			b.keys.Store(0)
			var got []string
			for l, err := range storage.NewCrashes(b).ListUpTo(t.Context(), scope, "", 2) {
				required.NoError(t, err)
				if got = append(got, l.Object.Key); len(got) == needed {
					break
				}
			}
			if !slices.Equal(got, all[:needed]) {
				t.Errorf("%+v: got %d crashes, want the newest %d in their order", scope, len(got), needed)
			}
			if listed, most := b.keys.Load(), int64(2*storage.ManyRecords); needed == 2 && listed > most {
				t.Errorf("%+v: listed %d keys for 2 crashes, want at most %d", scope, listed, most)
			}
		}
	}
}
