// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/utils/lru"
)

const (
	// namespaceTTL is how long a response stays in the cache. It is short, because a new namespace
	// of the same name has another UID.
	namespaceTTL = 10 * time.Second
	// outageInterval applies while kube-apiserver fails. It is the pause between the requests for a
	// namespace, and limits the wait for each, because many crashes can wait for it in sequence.
	outageInterval = time.Second
	// maxNamespaces limits the number of namespaces in the cache.
	maxNamespaces = 1024
)

// namespaceCache requests namespaces. Each has one request at a time, which continues if its
// callers stop waiting, so that a slow response is not lost. It is safe for concurrent use.
type namespaceCache struct {
	*lru.Cache // the last *namespaceRequest by name
	client     corev1client.NamespacesGetter
	// received is called for each namespace that kube-apiserver returns.
	received func(namespace)

	mu sync.Mutex
	// report is KubernetesOptions.Report.
	report func(ctx context.Context, result error)
	// failed and succeeded are the times at which a request last ended in this way.
	failed, succeeded time.Time
	// refused is true if a request has had the status 401 or 403 since one has succeeded.
	refused bool
}

// withoutCrashKey marks the contexts from WithoutCrash.
type withoutCrashKey struct{}

// WithoutCrash returns a context for requests for which no crash waits. An outage of kube-apiserver
// during these requests is not reported; see KubernetesOptions.Report.
func WithoutCrash(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutCrashKey{}, true)
}

// namespaceRequest is a request for a namespace. The fields after done are set when it is closed.
type namespaceRequest struct {
	began time.Time
	// crashWaits is true if a crash has waited for the request. The mutex of the cache protects it.
	crashWaits bool

	done  chan struct{}
	ended time.Time
	ns    namespace
	err   error
}

// get returns a namespace from a request that did not begin before since. A time in the future, as
// after a change of the clock, means now.
func (c *namespaceCache) get(ctx context.Context, name string, since time.Time) (namespace, error) {
	if now := time.Now(); since.After(now) {
		since = now
	}
	for {
		r, timeout := c.request(ctx, name, since)
		select {
		case <-ctx.Done():
			return namespace{}, ctx.Err()
		case <-timeout:
			return namespace{}, context.DeadlineExceeded
		case <-r.done:
		}
		if r.err != nil || !r.began.Before(since) {
			return r.ns, r.err
		}
	}
}

// request returns the last request if it is usable, or else a new one. timeout is nil except during
// an outage.
func (c *namespaceCache) request(ctx context.Context, name string, since time.Time) (r *namespaceRequest, timeout <-chan time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cached, _ := c.Get(name)
	r, ok := cached.(*namespaceRequest)
	if !ok || !r.usable(since) {
		r = &namespaceRequest{began: time.Now(), done: make(chan struct{})}
		c.Add(name, r)
		go c.send(context.WithoutCancel(ctx), name, r)
	}
	r.crashWaits = r.crashWaits || ctx.Value(withoutCrashKey{}) == nil
	if r.ended.IsZero() && c.failed.After(c.succeeded) {
		timeout = time.After(outageInterval - time.Since(r.began))
	}
	return r, timeout
}

func (r *namespaceRequest) usable(since time.Time) bool {
	switch {
	case r.ended.IsZero():
		return true
	case r.err != nil:
		return time.Since(r.ended) < outageInterval
	}
	return r.ns.UID != "" && !r.began.Before(since) && time.Since(r.ended) <= namespaceTTL
}

// send sends a request, and sets its result.
func (c *namespaceCache) send(ctx context.Context, name string, r *namespaceRequest) {
	defer close(r.done)
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	got, err := c.client.Namespaces().Get(ctx, name, metav1.GetOptions{})
	c.mu.Lock()
	defer c.mu.Unlock()
	r.ended = time.Now()
	if err != nil && !apierrors.IsNotFound(err) {
		r.err = err
		c.failed = r.ended
		refused := apierrors.IsUnauthorized(err) || apierrors.IsForbidden(err)
		c.refused = c.refused || refused
		if refused || r.crashWaits {
			c.report(ctx, fmt.Errorf("get namespace %s: %w", name, err))
		}
		return
	}
	c.succeeded = r.ended
	c.refused = false
	c.report(ctx, nil)
	if err == nil {
		r.ns = namespace{string(got.UID), got.CreationTimestamp.Time, limitEntries(got.Labels, false), limitEntries(got.Annotations, true)}
		c.received(r.ns)
	}
}

// failedSince reports whether a request has failed at a time or later.
func (c *namespaceCache) failedSince(t time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.failed.Before(t)
}

// isRefused reports whether a request has had the status 401 or 403 since one has succeeded.
func (c *namespaceCache) isRefused() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.refused
}
