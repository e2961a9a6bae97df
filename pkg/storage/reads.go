// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"sync"
)

// recordReads is the number of records that all lists together read at the same time, and
// namespaceReads that for one namespace. Many lists of one tenant, or records that hang, therefore
// do not delay the others.
const recordReads, namespaceReads = 64, 32

// reads are the current reads of records of all types.
type reads struct {
	pending sync.Map      // a channel for each recordcache.Key, which is closed at the end
	slots   chan struct{} // semaphore
	// namespaces contains a semaphore for each namespace of which a record was read.
	namespaces sync.Map
}

func newReads() *reads { return &reads{slots: make(chan struct{}, recordReads)} }

// begin waits until the record with a key may be read. The caller must call end afterwards.
func (r *reads) begin(ctx context.Context, key string) (end func(), _ error) {
	k, _ := ParseRecordKey(key)
	stored, _ := r.namespaces.LoadOrStore(k.Namespace, make(chan struct{}, namespaceReads))
	own := stored.(chan struct{})
	select {
	case own <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case r.slots <- struct{}{}:
		return func() {
			<-r.slots
			<-own
		}, nil
	case <-ctx.Done():
		<-own
		return nil, ctx.Err()
	}
}
