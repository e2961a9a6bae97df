// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package recordcache keeps the records of a bucket in memory. It compresses them with the first
// record of the same program (compress.go), from a form that is fast to decode (binary.go).
// List keeps long sorted lists, such as the keys of a bucket, in the same form.
package recordcache

import (
	"example.io/coredump/pkg/util/budget"
	"example.io/coredump/pkg/util/lru"
)

// overhead is the memory of an entry in addition to its strings, in bytes.
const overhead = 256

// Key identifies a version of an object. An object with the same ETag never changes, so cached
// records are never outdated.
type Key struct{ Key, ETag string }

// Cache contains records. It is safe for concurrent use.
type Cache struct {
	compressor *compressor // nil if the limit is 0
	records    *lru.Cache[Key, []byte]
}

// New returns an empty cache with a maximum size in bytes. A cache of size 0 stays empty.
func New(limit int64) *Cache {
	c := &Cache{records: lru.NewForLists[Key, []byte](limit)}
	if limit > 0 {
		c.compressor = newCompressor()
	}
	return c
}

// In makes c a part of a budget; see lru.Cache.In.
func (c *Cache) In(b *budget.Budget) { c.records.In(b) }

// Get sets record, a pointer to an empty record, to the cached one. It returns false if there is
// none.
func (c *Cache) Get(k Key, record any) bool {
	data, ok := c.records.Get(k)
	return ok && c.compressor.decompress(data, record) == nil
}

// Add caches a record, which is a pointer, of a crash of the program if there is space. It ignores
// an object without an ETag, because a later version could not be distinguished from it.
func (c *Cache) Add(k Key, program string, record any) {
	if c.compressor == nil || k.ETag == "" {
		return
	}
	data := c.compressor.compress(program, record)
	c.records.Add(k, data, int64(len(k.Key)+len(k.ETag)+len(data))+overhead)
}
