// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"cmp"
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/storage/journal"
)

// join adds a watcher. A client can know records that are not in the journals, so join lists the
// bucket, unless the client resumes from a state that the poller knows.
func (p *poller[T]) join(ctx context.Context, w *watcher[T]) error {
	if err := w.memory.Grow(watcherMemory); err != nil {
		return err
	}
	if w.options.resume && p.resumable() {
		if err := p.joinAfter(ctx, w, journal.Checked); !apierrors.IsResourceExpired(err) {
			return err
		}
	}
	err := p.joinAfter(ctx, w, journal.Listed)
	if apierrors.IsResourceExpired(err) {
		ended.WithLabelValues(endExpired).Inc()
	}
	return err
}

// joinAfter updates the Index, polls, and adds the watcher. It does not poll if the client has the
// state of the last poll.
func (p *poller[T]) joinAfter(ctx context.Context, w *watcher[T], need journal.Freshness) error {
	from := w.options
	p.mu.Lock()
	upToDate := p.polled && from.resume && from.fingerprint == p.listing.set.Fingerprint()
	p.mu.Unlock()
	if !upToDate { // before holding p.polling, so that other watches continue meanwhile
		if _, _, err := p.config.Index.View(ctx, p.key.scope.Namespace, need); err != nil {
			return err
		}
	}
	requested := p.config.Now()
	select {
	case p.polling <- struct{}{}:
		defer func() { <-p.polling }()
	case <-ctx.Done():
		return ctx.Err()
	}
	err := p.endError()
	fresh := p.lastPoll.After(requested) // by another watch in the meantime
	if err == nil && !upToDate && !fresh {
		err = p.poll(ctx)
		fresh = true
	}
	needsCurrent := from.resume || from.markInitialEnd // others get the rest as events
	if err == nil && !upToDate && needsCurrent {
		err = p.catchUp(ctx, requested)
	}
	if err := cmp.Or(p.endError(), err, p.reportSkipped(ctx, from)); err != nil {
		return err
	}
	if from.resume {
		defer p.settle()
		if w.missed, err = p.missed(ctx, w, need == journal.Listed); err != nil {
			return err
		}
	}
	if from.initial {
		records := p.listing.records(func(key string) bool { return !p.withhold(key) })
		if err := w.memory.Grow(memoryToSend(records)); err != nil {
			return err
		}
		w.initial = p.objects(ctx, records)
	}
	w.options.listed = nil
	w.version = p.version
	w.leave = func() { p.leave(w) }
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watchers[w] = struct{}{}
	if p.stop == nil {
		ctx, cancel := context.WithCancel(context.Background())
		p.stop = cancel
		go p.loop(ctx, !fresh)
	}
	return nil
}

// missed returns the changes between the beginning of a watch and the last poll. It returns 410
// Expired if they are unknown. listed is true if the poll is newer than any list of the client. The
// caller must hold polling.
func (p *poller[T]) missed(ctx context.Context, w *watcher[T], listed bool) ([]*Batch[T], error) {
	from := w.options
	d, ok := p.listing.since(from.listed, from.fingerprint, p.withhold)
	if ok && !listed && d.len() > 0 {
		return nil, errExpired("the list can be newer than the last poll")
	}
	if !ok {
		if missed, ok := p.recent.since(from); ok {
			size := int64(0)
			for _, b := range missed {
				size += b.bytes()
			}
			return missed, w.memory.Grow(size * decodedFactor) // they can outlast p.recent
		}
		if d.added, ok = p.listing.addedSince(from.listTime, from.fingerprint); !ok {
			return nil, errExpired("dumps may have been deleted since; list again")
		}
	}
	d.remove(p.withhold)
	changes, known, err := p.changes(ctx, p.config.Source, &d, w.memory)
	if err != nil {
		return nil, err
	}
	if !known {
		return nil, errExpired("dumps were deleted; list again")
	}
	b := p.batch(changes)
	if len(p.recent.batches) == 0 {
		p.recent.restart(from.fingerprint)
		p.recent.add(b)
	}
	return []*Batch[T]{b}, nil
}
