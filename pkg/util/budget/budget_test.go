// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package budget_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"example.io/coredump/pkg/util/budget"
	"example.io/coredump/pkg/util/lru"
)

// fill reserves all memory that a tenant can get.
func fill(b *budget.Budget, tenant string) (bytes int64) {
	for b.Begin(tenant).Grow(1) == nil {
		bytes++
	}
	return bytes
}

func expect(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestTenantsLeaveMemoryForOthers(t *testing.T) {
	b := budget.New(3200)
	if got := fill(b, ""); got != 2400 {
		t.Errorf("the first tenant got %d of 3200 bytes, want three quarters", got)
	}
	for i := range 4 {
		if got := fill(b, fmt.Sprint(i)); got < 100 {
			t.Errorf("after %d tenants, the next one got %d bytes, want at least 100", i+1, got)
		}
	}
	expect(t, "the maximum", b.Begin("shop").Grow(b.Max()), budget.ErrBusy)
	expect(t, "more than the maximum", b.Begin("shop").Grow(b.Max()+1), budget.ErrTooLarge)
}

func TestWatchesLeaveMemoryForRequests(t *testing.T) {
	b := budget.New(3000)
	for i := range 100 {
		fill(b.Lasting(), fmt.Sprint(i))
	}
	if got := fill(b, "shop"); got != 625 {
		t.Errorf("requests got %d of 3000 bytes, want a third without the last eighth", got)
	}
}

func TestWaitEndsWhenMemoryIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(3200)
		first := b.Begin("shop")
		expect(t, "the first", first.Grow(2000), nil)
		expect(t, "without a release", b.Begin("bank").Wait(t.Context(), 2000), budget.ErrBusy)
		go func() {
			synctest.Wait()
			first.Release()
		}()
		expect(t, "with a release", b.Begin("bank").Wait(t.Context(), 2000), nil)
		if first.Grow(1) == nil {
			t.Error("a released reservation grows, so its memory is never freed")
		}
	})
}

func TestLargestCacheShrinksForReservations(t *testing.T) {
	b := budget.New(3200)
	small := lru.New[int, int](200).In(b)
	large := lru.NewForLists[int, int](9000).In(b)
	for i := range 100 {
		small.Add(i, i, 100)
		large.Add(i, i, 100)
	}
	for _, reserved := range []int64{0, 2000} {
		expect(t, "with full caches", b.Begin("shop").Grow(reserved), nil)
		if small.Size() != 200 || large.Size() != 3000-reserved {
			t.Errorf("the caches have %d and %d bytes, want 200 and %d", small.Size(), large.Size(), 3000-reserved)
		}
	}
}
