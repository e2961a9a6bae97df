// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/recordcache"
	"example.io/coredump/test/required"
)

// sortedKeys is a bucket of keys without content. Each list takes the delay.
type sortedKeys struct {
	storage.Bucket
	keys  []string
	delay time.Duration
}

func (b *sortedKeys) List(_ context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		time.Sleep(b.delay)
		first, _ := slices.BinarySearch(b.keys, max(prefix, after+"\x00"))
		for _, key := range b.keys[first:] {
			if !strings.HasPrefix(key, prefix) || !yield(storage.Object{Key: key}, nil) {
				return
			}
		}
	}
}

// randomCrashes returns a bucket with loops, bursts, dumps and wrong clocks, and the record of each
// crash in the order of a list.
func randomCrashes(n int, namespaces ...string) (b *sortedKeys, want []string) {
	random := rand.New(rand.NewPCG(1, 2))
	b = &sortedKeys{}
	byID := map[string]string{}
	const day = 24 * time.Hour
	for i := range n {
		ages := []time.Duration{time.Duration(random.Int64N(int64(30 * day))), time.Duration(i%100) * time.Hour, 9 * time.Hour, -day, 20_000 * day}
		id := storage.NewID(time.Now().Add(-ages[random.IntN(len(ages))]), fmt.Sprint(i))
		k := storage.CrashKey{Namespace: namespaces[i%len(namespaces)], Owner: fmt.Sprint("uid-", i%7/6), ID: id, PodHash: storage.HashPod("web")}
		b.keys = append(b.keys, k.Record())
		if i%11 == 0 {
			b.keys = append(b.keys, k.CoreRecord())
		}
		if i%55 == 0 {
			b.keys = append(b.keys, storage.Key{Namespace: k.Namespace, Pod: "web", Container: "app", ID: id}.Record())
		}
		byID[id] = b.keys[len(b.keys)-1]
	}
	slices.Sort(b.keys)
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(byID))) {
		want = append(want, byID[id])
	}
	return b, want
}

// keysOfPage returns a page of at most n keys, and the position of the next page, if there is one.
func keysOfPage(t *testing.T, c *storage.Crashes, scope storage.Scope, after string, n int) (keys []string, next string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	scope.Omit = &storage.Omissions{Unneeded: func(storage.Object) bool { return true }}
	for l, err := range c.ListUpTo(ctx, scope, after, n) {
		if paused, ok := errors.AsType[*storage.PausedError](err); ok {
			return keys, paused.After
		}
		required.NoError(t, err)
		if keys = append(keys, l.Object.Key); len(keys) == n {
			return keys, l.Object.Key
		}
	}
	return keys, ""
}

func TestPagesContainEachCrashOnceAcrossWindows(t *testing.T) {
	t.Parallel()
	var long recordcache.List[int] // its compressor must not be created in simulated time
	for i := range 1000 {
		long.Add(i)
	}
	for name, c := range map[string]struct {
		namespaces              []string
		crashes, page, replicas int
		delay                   time.Duration
	}{
		"one namespace":    {[]string{"shop"}, 7000, 300, 1, 0},
		"several replicas": {[]string{"shop"}, 7000, 700, 3, 0},
		"slow store":       {[]string{"shop"}, 7000, 700, 1, 11 * time.Second},
		"all namespaces":   {[]string{"shop", "shop-b", "bank"}, 62_000, 9000, 1, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, want := randomCrashes(c.crashes, c.namespaces...)
				b.delay = c.delay
				var scope storage.Scope
				if len(c.namespaces) == 1 {
					scope.Namespace = c.namespaces[0]
				}
				replicas := []*storage.Crashes{storage.NewCrashes(b), storage.NewCrashes(b), storage.NewCrashes(b)}
				got, after := keysOfPage(t, replicas[0], scope, "", c.page)
				for i := 1; after != "" && i < 1000; i++ {
					var page []string
					page, after = keysOfPage(t, replicas[i%c.replicas], scope, after, c.page)
					got = append(got, page...)
				}
				if !slices.Equal(got, want) {
					t.Errorf("the pages have %d crashes, want each of %d once, the newest first", len(got), len(want))
				}
			})
		})
	}
}
