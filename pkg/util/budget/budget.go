// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package budget divides the memory of a server among its tenants and its caches. A tenant is a
// namespace, or "" for the requests that read all namespaces. Work that needs memory in proportion
// to stored data holds a Reservation.
//
// A tenant can reserve three quarters of the memory that the other tenants leave, so some always
// remains for the next one. Caches use the memory that is not reserved, and shrink when
// reservations grow.
package budget

import (
	"cmp"
	"errors"
	"slices"
	"sync"
)

var (
	// ErrTooLarge means that a reservation would not fit even if it were the only one.
	ErrTooLarge = errors.New("the request needs more memory than the coredump API server allows for it")
	// ErrBusy means that a reservation can fit when others are released.
	ErrBusy = errors.New("other requests use the memory of the coredump API server")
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
	limit int64

	mu       sync.Mutex
	reserved int64
	tenants  map[string]int64 // reserved bytes, without zeros
	caches   []Cache
	freed    chan struct{} // closed and replaced when a reservation shrinks
}

// New returns a Budget of limit bytes.
func New(limit int64) *Budget {
	return &Budget{limit: limit, tenants: map[string]int64{}, freed: make(chan struct{})}
}

// share returns the part of the available memory that one tenant can reserve.
func share(available int64) int64 { return available - available/4 }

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
