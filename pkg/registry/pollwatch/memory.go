// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"errors"
	"iter"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/util/budget"
)

// The memory that watches reserve, in bytes.
const (
	// watcherMemory covers the goroutines and the buffers of a connection.
	watcherMemory = 64 << 10
	// initialMemory is that for each record of the initial state of a watcher.
	initialMemory = 32
	// eventMemory is that for the shallow copy of an object in an event.
	eventMemory = 1 << 10
	// decodedFactor is the ratio of the memory of a record to its stored size.
	decodedFactor = 2
	// recordsAhead is the number of records that a watcher has read and not sent.
	recordsAhead = 3 * maxReady
)

const (
	// maxRefusals is the number of pollers for which a Hub remembers that they were too large.
	maxRefusals = 1000
	// maxBusy is the number of failed polls after which watches no longer wait for memory.
	maxBusy = 5
)

// refusal is the error with which a poller has ended because it was too large.
type refusal struct {
	err   error
	until time.Time
}

func isTooLarge(err error) bool {
	return errors.Is(err, budget.ErrTooLarge) || errors.Is(err, storage.ErrTooManyCrashes)
}

// withAdvice returns a Request.Status that says what to do about a watch that is too large.
func withAdvice(status func(error) error) func(error) error {
	return func(err error) error {
		if !isTooLarge(err) {
			return status(err)
		}
		return apierrors.NewRequestEntityTooLargeError(err.Error() + "; use a list or watch a smaller namespace, " +
			"or ask an administrator to set retention.maxRecordsPerGroup or to raise the memory limit of the server")
	}
}

// reserved yields records, and reserves the memory for those that are not in the listing. The
// caller must hold polling, and call settle afterwards.
func (p *poller[T]) reserved(records iter.Seq2[storage.Object, error]) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		limit := journal.MaxRecords(p.config.Memory)
		n := int64(len(p.listing.states))
		for obj, err := range records {
			if err == nil && p.listing.states[obj.Key] == nil {
				err = p.memory.Grow(listmeta.ObjectSize)
				if n++; n > limit {
					err = journal.TooLarge(p.key.scope.Namespace, limit)
				}
			}
			if !yield(obj, err) {
				return
			}
		}
	}
}

// settle reserves exactly the memory of the listing and of the recent changes. If these do not fit,
// it deletes them. The caller must hold polling.
func (p *poller[T]) settle() {
	listing := int64(len(p.listing.states)) * listmeta.ObjectSize
	if p.memory.Resize(listing+p.recent.bytes*decodedFactor) != nil {
		p.recent.restart(p.listing.set.Fingerprint())
		_ = p.memory.Resize(listing) // it shrinks
	}
}

// fail ends all watches with an error, for good. The Hub then frees the poller.
func (p *poller[T]) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failed = err
	for w := range p.watchers {
		w.end(err)
		delete(p.watchers, w)
	}
}

// memoryToSend returns the memory that a watcher needs to send the records as its initial state.
func memoryToSend(records []record) int64 {
	largest := int64(0)
	for _, r := range records {
		largest = max(largest, r.size)
	}
	n := int64(len(records))
	return n*initialMemory + min(n, recordsAhead)*largest*decodedFactor
}
