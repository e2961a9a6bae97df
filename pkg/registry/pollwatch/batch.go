// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"iter"
	"sync"
	"time"

	"example.io/coredump/pkg/registry/listmeta"
)

// Batch contains the changes that a poll has found. All watches of the poller share it.
type Batch[T any] struct {
	// Changes are in the order of the store. They are empty if nothing in the view has changed.
	Changes []Change[T]

	// version and fingerprint are the resource version and the fingerprint of the records after the
	// poll.
	version     string
	fingerprint listmeta.Fingerprint
	// partialVersion is the resource version of a client that has received only a part of the
	// changes. Only this server knows it.
	partialVersion string
	poller         *poller[T]
	time           time.Time

	mu       sync.Mutex
	memoized any
}

// Memoize returns the result of compute. It calls compute only once for all watches that share the
// batch, unless compute fails. All of them must compute the same type.
func (b *Batch[T]) Memoize(compute func() (any, error)) (any, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.memoized == nil {
		result, err := compute()
		if err != nil {
			return nil, err
		}
		b.memoized = result
	}
	return b.memoized, nil
}

// AffectedPods yields all current objects of the pods that the changes affect, sorted by key. They
// come from the latest poll, which can be newer than the batch.
func (b *Batch[T]) AffectedPods(ctx context.Context) iter.Seq2[*T, error] {
	changed := map[string]bool{}
	for _, c := range b.Changes {
		changed[c.Key.Namespace+"/"+c.Key.Pod] = true
	}
	return b.poller.objects(ctx, b.poller.records(func(key string) bool { return changed[podOf(key)] }))
}

// bytes returns the size of the changed records.
func (b *Batch[T]) bytes() (n int64) {
	for _, c := range b.Changes {
		n += c.Object.Size
	}
	return n
}

// weight returns the number of changes for the limit maxRecent. It is at least 1, because a
// batch without changes also needs memory.
func (b *Batch[T]) weight() int { return max(1, len(b.Changes)) }
