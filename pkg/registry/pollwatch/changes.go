// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/registry/listmeta"
)

// The limits of the recent changes, which always include the last batch. A change can keep its
// record in memory.
const (
	maxRecent = maxChanges // changes
	maxBytes  = 16 << 20   // of the changed records
	maxAge    = 15 * time.Minute
)

// changes contains the last batches without gaps.
type changes[T any] struct {
	floor   listmeta.Fingerprint // records before the first batch
	batches []*Batch[T]
	count   int   // of the changes in the batches
	bytes   int64 // of the changed records
}

// restart deletes all batches. The next one then follows the given state.
func (c *changes[T]) restart(state listmeta.Fingerprint) { *c = changes[T]{floor: state} }

func (c *changes[T]) add(b *Batch[T]) {
	c.batches = append(c.batches, b)
	c.count += b.weight()
	c.bytes += b.bytes()
	exceeded := func() bool {
		return c.count > maxRecent || c.bytes > maxBytes || b.time.Sub(c.batches[0].time) > maxAge
	}
	for len(c.batches) > 1 && exceeded() {
		c.floor = c.batches[0].fingerprint
		c.count -= c.batches[0].weight()
		c.bytes -= c.batches[0].bytes()
		c.batches[0] = nil
		c.batches = c.batches[1:]
	}
}

// fingerprint returns the fingerprint of the records after the first n batches.
func (c *changes[T]) fingerprint(n int) listmeta.Fingerprint {
	if n == 0 {
		return c.floor
	}
	return c.batches[n-1].fingerprint
}

// since returns the batches after a resource version. ok is false if the batches do not contain
// that version.
func (c *changes[T]) since(from options) (missed []*Batch[T], ok bool) {
	rest := func(i int) ([]*Batch[T], bool) { return slices.Clone(c.batches[i:]), true }
	for i, b := range c.batches {
		if b.partialVersion == from.version {
			return rest(i)
		}
	}
	for i := len(c.batches); i >= 0; i-- {
		if c.fingerprint(i) != from.fingerprint {
			continue
		}
		for i > 0 && c.fingerprint(i-1) == from.fingerprint { // rewritten records do not change the fingerprint
			i--
		}
		return rest(i)
	}
	// It may be the resource version of an object. Its position is that of the change that added
	// the object.
	for i, b := range c.batches {
		for _, change := range b.Changes {
			if change.Type != watch.Deleted && any(change.Record).(metav1.Object).GetResourceVersion() == from.version {
				return rest(i)
			}
		}
	}
	return nil, false
}
