// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/storage/journal"
)

// join adds a watcher that begins at from. A client can know records that are not in the journals,
// so join lists the bucket, unless the client resumes from a state that the poller knows.
func (p *poller[T]) join(ctx context.Context, req Request[T], from options) (*watcher[T], error) {
	if from.resume && p.resumable() {
		if w, err := p.joinAfter(ctx, req, from, journal.Checked); !apierrors.IsResourceExpired(err) {
			return w, err
		}
	}
	w, err := p.joinAfter(ctx, req, from, journal.Listed)
	if apierrors.IsResourceExpired(err) {
		ended.WithLabelValues(endExpired).Inc()
	}
	return w, err
}

// joinAfter updates the Index, polls, and adds the watcher. It does not poll if the client has the
// state of the last poll.
func (p *poller[T]) joinAfter(ctx context.Context, req Request[T], from options, need journal.Freshness) (*watcher[T], error) {
	p.mu.Lock()
	upToDate := p.polled && from.resume && from.fingerprint == p.listing.set.Fingerprint()
	p.mu.Unlock()
	if !upToDate { // before holding p.polling, so that other watches continue meanwhile
		if _, _, err := p.config.Index.View(ctx, p.key.scope.Namespace, need); err != nil {
			return nil, err
		}
	}
	requested := p.config.Now()
	select {
	case p.polling <- struct{}{}:
		defer func() { <-p.polling }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	p.mu.Lock()
	deleted := p.namespaceDeleted
	p.mu.Unlock()
	if deleted {
		return nil, errExpired(errNamespaceDeleted.Error())
	}
	fresh := p.lastPoll.After(requested) // by another watch in the meantime
	if !upToDate && !fresh {
		err := p.poll(ctx)
		if errors.Is(err, errNamespaceDeleted) {
			return nil, errExpired(err.Error())
		}
		if err != nil {
			return nil, err
		}
		fresh = true
	}
	w := newWatcher(req, from)
	if from.resume {
		var err error
		if w.missed, err = p.missed(ctx, from, need == journal.Listed); err != nil {
			return nil, err
		}
	}
	if from.initial {
		w.initial = p.objects(ctx, p.listing.records(func(string) bool { return true }))
	}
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
	return w, nil
}

// missed returns the changes between from and the last poll. It returns 410 Expired if they are
// unknown. listed is true if the poll is newer than any list of the client. The caller must hold
// polling.
func (p *poller[T]) missed(ctx context.Context, from options, listed bool) ([]*Batch[T], error) {
	d, ok := p.listing.since(from.listed, from.fingerprint)
	if ok && !listed && d.len() > 0 {
		return nil, errExpired("the list can be newer than the last poll")
	}
	if !ok {
		if missed, ok := p.recent.since(from); ok {
			return missed, nil
		}
		if d.added, ok = p.listing.addedSince(from.listTime, from.fingerprint); !ok {
			return nil, errExpired("dumps may have been deleted since; list again")
		}
	}
	changes, known, err := p.changes(ctx, p.config.Source, &d)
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
