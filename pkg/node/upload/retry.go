// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

// firstBackoff is the pause after the first failure. It doubles after each further failure.
const firstBackoff = time.Second

// upload makes one upload attempt, and schedules a retry if it fails.
func (p *Pool) upload(ctx context.Context, t *task) {
	p.mu.Lock()
	finished := p.waiting[t.dump.ID()] != t // drain also adds the running tasks
	p.mu.Unlock()
	if finished {
		return
	}
	err := t.run(ctx)
	switch {
	case err == nil:
		p.forget(t)
	case errors.Is(err, ErrGone):
		dumpsTotal.WithLabelValues("gone").Inc()
		p.forget(t)
	case errors.Is(err, ErrChanged):
		dumpsTotal.WithLabelValues("changed").Inc()
		t.logger(ctx).Info("[coredump] Canceled upload because the file changed; uploading it again when it is complete")
		p.forget(t)
	case ctx.Err() != nil:
		uploadFailures.WithLabelValues("shutdown").Inc()
		t.logger(ctx).Info("[coredump] Canceled upload at shutdown; the dump stays on the node until the next start",
			"reason", context.Cause(ctx))
	default:
		t.failures++
		pause := backoff(t.failures, p.opts.MaxBackoff)
		p.reportFailure(t.logger(ctx), t.failures, err, pause)
		p.queue.AddAfter(t, pause)
	}
}

// reportFailure counts and logs a failed attempt. If the store denies access, is full or does not
// support the uploads, it logs that only once, not for every dump.
func (p *Pool) reportFailure(log klog.Logger, attempts int, err error, pause time.Duration) {
	reason := failureReason(err)
	uploadFailures.WithLabelValues(reason).Inc()
	if reason == "denied" || errors.Is(err, storage.ErrRefused) {
		if p.setAccessError(err) {
			log.Error(err, "[coredump] Failed to upload dump: store rejects uploads; dumps wait on the node", "reason", reason)
		}
		return
	}
	powerOfTwo := attempts&(attempts-1) == 0 // log temporary failures less and less often
	if reason == "corrupt" || powerOfTwo {
		log.Error(err, "[coredump] Failed to upload dump; will retry", "reason", reason, "attempts", attempts,
			"retryAfter", pause.Round(time.Millisecond))
	}
}

// setAccessError stores the error if the store rejects uploads, or nil. It reports whether this is
// a change.
func (p *Pool) setAccessError(err error) (changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed = (p.accessErr == nil) != (err == nil)
	p.accessErr = err
	return changed
}

// AccessError returns the error if the store rejected the last upload to which it responded,
// because it denies access, is full or does not support a request, or nil.
func (p *Pool) AccessError() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.accessErr
}

// backoff returns the pause after the given number of failed attempts. It grows exponentially from
// firstBackoff to limit. Jitter reduces it by up to half.
func backoff(attempts int, limit time.Duration) time.Duration {
	pause := min(firstBackoff<<min(attempts-1, 20), limit)
	return pause/2 + rand.N(pause/2+1)
}

// failureReason returns the label value for an error.
func failureReason(err error) string {
	for _, f := range []struct {
		kind   error
		reason string
	}{
		{ErrIdentity, "identity"},
		{errStalled, "stalled"},
		{storage.ErrDenied, "denied"},
		{storage.ErrCorrupt, "corrupt"},
		{storage.ErrUnavailable, "unavailable"},
	} {
		if errors.Is(err, f.kind) {
			return f.reason
		}
	}
	return "other"
}
