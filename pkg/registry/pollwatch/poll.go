// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"fmt"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
)

const (
	// maxChanges is the maximum number of changes that a poll reports. Their records have at most
	// maxBytes. If there are more, clients list again, which is cheaper. With 1,000 crash loops, a
	// run of gc removes 2,000 records.
	maxChanges = 10_000
	// pollTimeout is the maximum duration of a poll.
	pollTimeout = 5 * time.Minute
	// compareIntervals is the number of intervals after which a poll compares all records even if
	// the Index has not changed. Crash groups also depend on the time and on the namespaces.
	compareIntervals = 12
)

// poll publishes the changes of the records in the Index. The caller must hold polling.
func (p *poller[T]) poll(ctx context.Context) error {
	if ctx.Err() != nil { // the poller may have been freed
		return ctx.Err()
	}
	limited, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	err := p.update(limited)
	p.settle()
	if isTooLarge(err) {
		p.fail(err)
	}
	switch {
	case ctx.Err() != nil:
	case err != nil:
		polls.WithLabelValues(pollFailed).Inc()
	default:
		polls.WithLabelValues(pollOK).Inc()
	}
	return err
}

// update compares the records with the listing: usually only those of namespaces with new ones.
func (p *poller[T]) update(ctx context.Context) error {
	begin := p.config.Now()
	view, version, err := p.config.Index.View(ctx, p.key.scope.Namespace, journal.Recent)
	if err != nil {
		return err
	}
	source := p.config.InView(view)
	all := version.Listing != p.indexed.Listing || time.Since(p.comparedAll) > compareIntervals*p.config.Interval
	var d difference
	var behind map[string]error
	_, partitioned := source.(Partitioned)
	partitioned = partitioned && p.key.scope.Namespace == ""
	switch {
	case partitioned:
		d, behind, err = p.comparePartitions(ctx, source, version, all)
	case all:
		d, err = p.listing.compare(p.reserved(source.Records(ctx, p.key.scope, "")), nil)
	default:
		d, err = p.compareAdded(ctx, source, version)
	}
	if err == nil {
		err = p.apply(ctx, source, d, behind, begin)
		if partitioned && isTooLarge(err) { // the next job of the namespace fails too, which skips it
			err = fmt.Errorf("%w: %v", storage.ErrUnavailable, err)
		}
	}
	if err != nil {
		return err
	}
	p.indexed = version
	if all {
		p.comparedAll = time.Now()
	}
	return nil
}

// compareAdded compares the namespaces to which the Index has added records since the last poll.
func (p *poller[T]) compareAdded(ctx context.Context, source Source[T], version journal.Version) (difference, error) {
	changed := func(namespace string) bool { return version.Added[namespace] != p.indexed.Added[namespace] }
	return p.listing.compare(p.reserved(func(yield func(storage.Object, error) bool) {
		scope := p.key.scope
		for scope.Namespace = range version.Added {
			if !changed(scope.Namespace) {
				continue
			}
			for obj, err := range source.Records(ctx, scope, "") {
				if !yield(obj, err) {
					return
				}
			}
		}
	}), changed)
}

// apply reads and publishes the changes that a poll has found, which began at the given time.
func (p *poller[T]) apply(ctx context.Context, source Source[T], d difference, behind map[string]error, begin time.Time) (err error) {
	p.mu.Lock()
	polled := p.polled
	p.mu.Unlock()
	expire := "" // reason why all watches expire
	var changes []Change[T]
	switch {
	case !polled:
	case d.tooLarge():
		expire = "too many changes at once"
	default:
		var known bool
		if changes, known, err = p.changes(ctx, source, &d, p.memory); err != nil {
			return err
		}
		if !known {
			expire = "unknown dumps were deleted"
		}
	}
	// This check must follow the reads: if the namespace is still the same, it was during the
	// reads.
	if err := p.checkNamespace(ctx); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.setBehind(ctx, behind) {
		expire = "a skipped namespace can be read again"
	}
	p.listing.apply(d)
	p.lastPoll = begin
	p.publish(changes, d.len() > 0, expire)
	return nil
}

// checkNamespace ends all watches if the namespace of the view was deleted or restored.
func (p *poller[T]) checkNamespace(ctx context.Context) error {
	if p.key.view.All {
		return nil
	}
	view, err := p.config.TenantView(ctx, p.key.scope.Namespace)
	if err != nil || view == p.key.view {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.namespaceChanged = true
	p.expire(errNamespaceChanged.Error())
	return errNamespaceChanged
}
