// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package budget divides the memory of a server among its tenants and its caches. A tenant is a
// namespace, or "" for the requests that read all namespaces. Work that needs memory in proportion
// to stored data holds a Reservation.
//
// A tenant can reserve three quarters of the memory that the other tenants leave, and the last
// eighth is only for tenants that use little. Caches use the memory that is not reserved, and
// shrink when reservations grow.
package budget

import (
	"cmp"
	"math"
	"slices"
	"sync"
)

// Cache is memory that can be freed at any time. Its methods must not call the Budget.
type Cache interface {
	// Size returns the memory in bytes.
	Size() int64
	// Evict removes one value, if there is any.
	Evict()
}

// Budget is an amount of memory. A nil Budget has no limit. It is safe for concurrent use.
type Budget struct {
	limit           int64
	lasting, parent *Budget // see Lasting

	mu       sync.Mutex
	reserved int64
	tenants  map[string]int64 // reserved bytes, without zeros
	caches   []Cache
	freed    chan struct{} // closed and replaced when a reservation shrinks
}

// New returns a Budget of limit bytes.
func New(limit int64) *Budget {
	b := newBudget(limit, nil)
	b.lasting = newBudget(limit/3*2, b)
	return b
}

func newBudget(limit int64, parent *Budget) *Budget {
	return &Budget{limit: limit, parent: parent, tenants: map[string]int64{}, freed: make(chan struct{})}
}

// Lasting returns the two thirds of b that are available to long work, such as watches. The rest
// always becomes free again. b must be a result of New.
func (b *Budget) Lasting() *Budget {
	if b == nil {
		return nil
	}
	return b.lasting
}

// Max returns the maximum size of a reservation. It is less than the share of a tenant, so that a
// reservation that grows without end usually gets ErrTooLarge, and not ErrBusy.
func (b *Budget) Max() int64 {
	if b == nil {
		return math.MaxInt64
	}
	return b.limit / 8 * 5
}

// share returns the bytes that a tenant can have in total. The caller holds mu.
func (b *Budget) share(tenant string) int64 {
	available := b.limit - b.reserved + b.tenants[tenant]
	little := b.limit / 32
	return min(available-available/4, max(available-b.limit/8, little))
}

// Usage returns the limit, the reserved memory and that of the caches, in bytes.
func (b *Budget) Usage() (limit, reserved, cached int64) {
	if b == nil {
		return 0, 0, 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.limit, b.reserved, b.cached()
}

// AddCache adds a cache for the lifetime of b. The cache calls Trim after it has grown.
func (b *Budget) AddCache(c Cache) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.caches = append(b.caches, c)
}

// Trim shrinks the caches, the largest first, until they fit into the memory that is not reserved.
func (b *Budget) Trim() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.reserved+b.cached() > b.limit {
		slices.MaxFunc(b.caches, func(x, y Cache) int { return cmp.Compare(x.Size(), y.Size()) }).Evict()
	}
}

// cached returns the size of the caches. The caller holds mu.
func (b *Budget) cached() (bytes int64) {
	for _, c := range b.caches {
		bytes += c.Size()
	}
	return bytes
}
