// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package lru contains a cache with a limit in bytes. k8s.io/utils/lru limits the number of values
// instead.
package lru

import (
	"container/list"
	"sync"

	"example.io/coredump/pkg/util/budget"
)

// keepReads is the minimum number of reads for which a cache for lists keeps a value after its last
// use, in multiples of the number of its values.
const keepReads = 4

// Cache removes the least recently used values when their total size exceeds the limit in bytes.
// The values are shared, so callers must not change them. It is safe for concurrent use.
type Cache[K comparable, V any] struct {
	limit  int64
	lists  bool // see NewForLists
	budget *budget.Budget

	mu      sync.Mutex
	size    int64
	reads   int // number of calls of Get
	entries map[K]*list.Element
	order   *list.List // of *entry[K, V], the most recently used first
}

type entry[K comparable, V any] struct {
	key   K
	value V
	size  int64
	used  int // number of the last read
}

// New returns an empty Cache.
func New[K comparable, V any](limit int64) *Cache[K, V] {
	return &Cache[K, V]{limit: limit, entries: map[K]*list.Element{}, order: list.New()}
}

// NewForLists returns a Cache for values that are read again and again in the same order. A new
// value replaces another one only if that was not used for a while. Otherwise, a list that does not
// fit would replace each value just before it needs it again. So if half of the values fit, a list
// finds half of them.
func NewForLists[K comparable, V any](limit int64) *Cache[K, V] {
	c := New[K, V](limit)
	c.lists = true
	return c
}

// In makes c a part of a budget, which removes values when it needs their memory, and returns c.
// Call it before using c. The budget keeps c forever.
func (c *Cache[K, V]) In(b *budget.Budget) *Cache[K, V] {
	c.budget = b
	b.AddCache(c)
	return c
}

// Size implements budget.Cache.
func (c *Cache[K, V]) Size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.size
}

// Evict implements budget.Cache.
func (c *Cache[K, V]) Evict() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.evict()
}

// evict removes the least recently used value, or the most recently used one if a list will
// probably need the other one first.
func (c *Cache[K, V]) evict() {
	e := c.order.Back()
	if e != nil && c.lists && c.reads-e.Value.(*entry[K, V]).used <= keepReads*len(c.entries) {
		e = c.order.Front()
	}
	c.remove(e)
}

// Get returns the value of a key.
func (c *Cache[K, V]) Get(key K) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reads++
	element := c.entries[key]
	if element == nil {
		return value, false
	}
	c.order.MoveToFront(element)
	e := element.Value.(*entry[K, V])
	e.used = c.reads
	return e.value, true
}

// Add adds a value of the given size, and replaces a previous value of the key. It does not keep a
// value that is larger than the limit.
func (c *Cache[K, V]) Add(key K, value V, size int64) {
	defer c.budget.Trim()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(c.entries[key])
	if size > c.limit {
		return
	}
	c.size += size
	c.entries[key] = c.order.PushFront(&entry[K, V]{key, value, size, c.reads})
	for c.size > c.limit {
		c.evict()
	}
}

// Remove removes the value of a key, if there is one.
func (c *Cache[K, V]) Remove(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(c.entries[key])
}

func (c *Cache[K, V]) remove(element *list.Element) {
	if element == nil {
		return
	}
	e := c.order.Remove(element).(*entry[K, V])
	delete(c.entries, e.key)
	c.size -= e.size
}
