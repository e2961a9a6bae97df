// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"maps"
	"slices"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
)

// comparePartitions compares the namespaces for which a job has succeeded. The records of the
// others remain in the listing. If all is false, it starts jobs only for namespaces that may have
// changed. It returns the next value of p.behind.
func (p *poller[T]) comparePartitions(
	ctx context.Context, source Source[T], version journal.Version, all bool,
) (d difference, behind map[string]error, err error) {
	scopes, err := p.scopes(ctx, source.(Partitioned), version, all)
	if err != nil {
		return d, nil, err
	}
	p.runJobs(ctx, source, scopes, version)
	behind = map[string]error{}
	complete := map[string]bool{}
	var records []storage.Object
	for namespace, j := range p.jobs {
		awaited := isClosed(j.awaited)
		if !isClosed(j.done) {
			if behind[namespace] = p.behind[namespace]; awaited {
				behind[namespace] = context.DeadlineExceeded
			}
			continue
		}
		records = append(records, j.records...)
		complete[namespace] = j.err == nil
		if j.err != nil || j.version.Listing != version.Listing || j.version.Added[namespace] != version.Added[namespace] {
			behind[namespace] = j.err
		}
		if !time.Now().Before(j.retry) {
			j.stop()
			delete(p.jobs, namespace)
		}
	}
	d, err = p.listing.compare(p.reserved(func(yield func(storage.Object, error) bool) {
		slices.Values(records)(func(obj storage.Object) bool { return yield(obj, nil) })
	}), func(namespace string) bool {
		_, exists := scopes[namespace]
		deleted := all && !exists
		return deleted || complete[namespace]
	})
	return d, behind, err
}

// scopes returns the scopes of the namespaces that need a job, by namespace.
func (p *poller[T]) scopes(ctx context.Context, source Partitioned, version journal.Version, all bool) (map[string]storage.Scope, error) {
	scopes := map[string]storage.Scope{}
	if all {
		for scope, err := range source.Scopes(ctx) {
			if err != nil {
				return nil, err
			}
			scopes[scope.Namespace] = scope
		}
		return scopes, ctx.Err()
	}
	for namespace := range p.behind {
		scopes[namespace] = storage.Scope{Namespace: namespace}
	}
	for namespace, n := range version.Added {
		if n != p.indexed.Added[namespace] {
			scopes[namespace] = storage.Scope{Namespace: namespace}
		}
	}
	return scopes, nil
}

// runJobs ensures that exactly the scopes have a job. It waits for the new ones, but only briefly
// after the first poll.
func (p *poller[T]) runJobs(ctx context.Context, source Source[T], scopes map[string]storage.Scope, version journal.Version) {
	p.stopJobs(scopes)
	var started []*job
	for _, namespace := range slices.Sorted(maps.Keys(scopes)) {
		if p.jobs[namespace] == nil {
			p.jobs[namespace] = p.startJob(source, scopes[namespace], version)
			started = append(started, p.jobs[namespace])
		}
	}
	if p.resumable() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, p.config.Interval/2)
		defer cancel()
	}
	begin := time.Now()
	await(ctx, started)
	p.waited = time.Since(begin)
}

// stopJobs stops and removes the jobs of all namespaces except some. The caller must hold polling.
func (p *poller[T]) stopJobs(except map[string]storage.Scope) {
	for namespace, j := range p.jobs {
		if _, keep := except[namespace]; !keep {
			j.stop()
			delete(p.jobs, namespace)
		}
	}
}
