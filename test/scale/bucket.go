// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// Bucket is a storage.Bucket with the computed records of a cluster, and a clock that only Advance
// moves. Computed records can be deleted, but not replaced.
type Bucket struct {
	// Memory contains the other objects.
	storagetest.Memory
	cluster *Cluster
	// end is the time to which Namespace.Age refers.
	end   time.Time
	clock atomic.Int64 // Unix time
	byDir map[string]*loops
	all   []*loops     // sorted by dir
	dirs  []*loops     // all, and then their logs
	mu    sync.RWMutex // protects their records
}

// newBucket returns an empty bucket.
func newBucket(c *Cluster, p pacing, end time.Time) *Bucket {
	b := &Bucket{cluster: c, end: end.UTC().Truncate(time.Second), byDir: map[string]*loops{}}
	schedules := map[[2]time.Duration]schedule{}
	for i, n := range c.Namespaces {
		kind := [2]time.Duration{n.Interval, n.Age}
		if schedules[kind] == nil {
			schedules[kind] = p(n.Interval, n.Age+future)
		}
		s := schedules[kind]
		if n.CronJobs {
			s = runsPace(n.Interval, n.Age+future)
		}
		l := newLoops(c, i, s, b.end)
		b.all = append(b.all, l)
		b.byDir[l.dir] = l
	}
	slices.SortFunc(b.all, func(x, y *loops) int { return strings.Compare(x.dir, y.dir) })
	b.dirs = slices.Clone(b.all)
	for _, l := range b.all {
		b.dirs = append(b.dirs, l.logs)
		b.byDir[l.logs.dir] = l.logs
	}
	return b
}

// Now returns the time of the clock.
func (b *Bucket) Now() time.Time { return time.Unix(b.clock.Load(), 0).UTC() }

// ServerTime implements storage.Bucket.
func (b *Bucket) ServerTime(context.Context) (time.Time, error) { return b.Now(), nil }

// Put implements storage.Bucket.
func (b *Bucket) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
	obj, err := b.Memory.Put(ctx, key, r, opts)
	if err == nil {
		obj.LastModified = b.Now()
		b.SetTime(key, obj.LastModified)
	}
	return obj, err
}

// owner returns the namespace with the directory of a key, or nil.
func (b *Bucket) owner(key string) *loops { return b.byDir[key[:strings.LastIndexByte(key, '/')+1]] }

// find returns a computed record and its namespace, which is nil if there is no such record.
func (b *Bucket) find(key string) (*loops, record) {
	l := b.owner(key)
	if l == nil {
		return nil, 0
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	i := l.search(key)
	if i == len(l.records) || l.key(l.records[i]) != key || l.storedAt(l.records[i]).After(b.Now()) {
		return nil, 0
	}
	return l, l.records[i]
}

// Stat implements storage.Bucket.
func (b *Bucket) Stat(ctx context.Context, key string) (storage.Object, error) {
	if l, r := b.find(key); l != nil {
		return l.object(r), nil
	}
	return b.Memory.Stat(ctx, key)
}

// Open implements storage.Bucket.
func (b *Bucket) Open(ctx context.Context, key, etag string, offset, length int64) (io.ReadCloser, error) {
	l, r := b.find(key)
	if l == nil {
		return b.Memory.Open(ctx, key, etag, offset, length)
	}
	if length < 0 {
		length = l.size
	}
	data, err := l.content(r)
	return io.NopCloser(io.NewSectionReader(bytes.NewReader(data), offset, length)), err
}

// Delete implements storage.Bucket.
func (b *Bucket) Delete(ctx context.Context, keys ...string) (failed []string, err error) {
	computed := map[*loops][]string{}
	for _, key := range slices.Sorted(slices.Values(keys)) {
		if l := b.owner(key); l != nil {
			computed[l] = append(computed[l], key)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for l, keys := range computed {
		l.delete(keys)
	}
	return b.Memory.Delete(ctx, keys...)
}
