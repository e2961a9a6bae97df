// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"time"

	"example.io/coredump/pkg/registry/listmeta"
)

// bookmarkInterval is the time after which clients receive a bookmark if nothing changes, so that
// they can resume from a recent resource version.
const bookmarkInterval = time.Minute

// publish sends the changes of the last poll to the watchers. The caller must hold polling and mu.
func (p *poller[T]) publish(changes []Change[T], changed bool, expire string) {
	now := time.Now()
	b := p.batch(changes)
	p.version = b.version
	switch {
	case !p.polled:
		p.polled = true
		p.lastBatch = now
		p.recent.restart(b.fingerprint)
		return
	case expire != "":
		p.recent.restart(b.fingerprint)
		p.expire(expire)
		return
	case changed:
		p.recent.add(b)
	case now.Sub(p.lastBatch) < bookmarkInterval:
		return
	}
	p.lastBatch = now
	for w := range p.watchers {
		if !w.enqueue(b) {
			ended.WithLabelValues(endSlow).Inc()
			delete(p.watchers, w)
		}
	}
}

// batch returns a batch for changes that end with the current listing. The caller must hold
// polling.
func (p *poller[T]) batch(changes []Change[T]) *Batch[T] {
	state := p.listing.set.Fingerprint()
	return &Batch[T]{
		Changes: changes, poller: p, time: time.Now(),
		version: listmeta.ResourceVersion(p.lastPoll, state), fingerprint: state,
		partialVersion: listmeta.ResourceVersion(p.lastPoll, listmeta.RandomFingerprint()),
	}
}

// expire ends all watches, so that their clients list again. The caller must hold mu.
func (p *poller[T]) expire(reason string) {
	for w := range p.watchers {
		ended.WithLabelValues(endExpired).Inc()
		w.end(errExpired(reason))
		delete(p.watchers, w)
	}
}
