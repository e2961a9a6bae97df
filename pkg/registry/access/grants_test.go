// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package access

import (
	"context"
	"errors"
	"iter"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// slowBucket counts its lists. Each takes longer than grantsAge.
type slowBucket struct {
	storage.Bucket
	lists atomic.Int32
}

const listTime = grantsAge + 10*time.Second

func (b *slowBucket) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	b.lists.Add(1)
	select {
	case <-time.After(listTime):
		return b.Bucket.List(ctx, prefix, after)
	case <-ctx.Done():
		return func(yield func(storage.Object, error) bool) { yield(storage.Object{}, ctx.Err()) }
	}
}

// newGrants returns the grants of a bucket in which shop/heir has inherited from shop/earlier.
func newGrants(t *testing.T) (*grants, *slowBucket) {
	b := &slowBucket{Bucket: &storagetest.Memory{}}
	grant := storage.Grant{Namespace: "shop", EarlierUID: "earlier", HeirUID: "heir", ClusterUID: "cluster"}
	required.NoError(t, grant.Save(t.Context(), b.Bucket))
	return &grants{bucket: b, now: time.Now}, b
}

func checkInherited(t *testing.T, g *grants, namespace string) {
	t.Helper()
	uids, err := g.inherited(t.Context(), namespace, "heir")
	if want := namespace == "shop"; err != nil || uids.Contains("earlier") != want {
		t.Errorf("inherited(%s) = %q, %v; want the earlier UID: %t", namespace, uids, err, want)
	}
}

func TestRequestsShareOneReadingOfTheGrants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, b := newGrants(t)
		for i, pause := range []time.Duration{0, grantsAge - time.Second, time.Second} {
			time.Sleep(pause) // advances the fake clock
			var requests sync.WaitGroup
			for _, namespace := range []string{"shop", "shop", "bank", "ci"} {
				requests.Go(func() { checkInherited(t, g, namespace) })
			}
			requests.Wait()
			if got, want := b.lists.Load(), []int32{1, 1, 2}[i]; got != want {
				t.Errorf("round %d: the store has got %d lists, want %d", i, got, want)
			}
		}
	})
}

func TestClientThatLeavesFailsNoOtherRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, b := newGrants(t)
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var first sync.WaitGroup
		first.Go(func() {
			began := time.Now()
			if _, err := g.inherited(short, "shop", "heir"); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) >= listTime {
				t.Errorf("inherited returns %v after %v, want the error of the context at once", err, time.Since(began))
			}
		})
		synctest.Wait()
		checkInherited(t, g, "shop")
		first.Wait()
		if got := b.lists.Load(); got != 1 {
			t.Errorf("the store has got %d lists, want 1", got)
		}
	})
}
