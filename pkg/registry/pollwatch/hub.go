// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"iter"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/registry/access"
	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/registry/inflight"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/util/budget"
	"example.io/coredump/pkg/util/lru"
)

const (
	// idleTimeout is the time for which a poller without watches keeps its state. Clients reconnect
	// earlier.
	idleTimeout = 5 * time.Minute
	// maxIdle is the maximum number of pollers without watches.
	maxIdle = 16
	// maxPerUser is the maximum number of open watches of a user. If each watches another pod, each
	// needs its own poller.
	maxPerUser = 100
)

// Source reads the records of the bucket for objects of type T. storage.Dumps and storage.Crashes
// implement it. Records yields one record for each object. If it yields another one for the object
// later, the records have the same namespace and ID; see listmeta.ParseKey.
type Source[T any] interface {
	Records(ctx context.Context, scope storage.Scope, after string) iter.Seq2[storage.Object, error]
	ReadAll(ctx context.Context, records []storage.Object) iter.Seq2[storage.Listed[T], error]
	Deleted(record storage.Object) (l storage.Listed[T], complete bool)
}

// Index contains the keys that a Source lists. journal.Records implements it.
type Index interface {
	View(ctx context.Context, namespace string, need journal.Freshness) (storage.Bucket, journal.Version, error)
	UntilCheck() time.Duration
}

// Config contains the settings of a Hub.
type Config[T any] struct {
	// Source reads the store. InView returns a Source that lists a view of the Index instead.
	Source Source[T]
	InView func(view storage.Bucket) Source[T]
	Index  Index
	// Interval is the interval of the Index, which determines the time between two polls. That time
	// is longer if polls fail, and if they are slow: polls take at most a tenth of the time.
	Interval time.Duration
	// TenantView returns the current view of a namespace's users. It must not cache the UID.
	TenantView func(ctx context.Context, namespace string) (access.WatchView, error)
	// Unreadable is called with the key of each record that cannot be parsed.
	Unreadable func(ctx context.Context, record string, err error)
	// Memory is the budget of the server, or nil.
	Memory *budget.Budget
	// Now returns the time for resource versions. The default is time.Now.
	Now func() time.Time
}

// Hub starts watches and manages their pollers. It is safe for concurrent use.
type Hub[T any] struct {
	config  Config[T]
	limiter *inflight.Limiter
	lists   lists
	refused *lru.Cache[digest, refusal]

	mu      sync.Mutex
	pollers map[pollerKey]*poller[T]
}

// pollerKey identifies a poller. Watches with the same key share it.
type pollerKey struct {
	scope storage.Scope
	view  access.WatchView
}

// NewHub returns a Hub without watches.
func NewHub[T any](c Config[T]) *Hub[T] {
	if c.Now == nil {
		c.Now = time.Now
	}
	return &Hub[T]{
		config:  c,
		limiter: inflight.NewLimiter(inflight.Limits{PerUser: maxPerUser}),
		lists:   newLists(c.Memory),
		refused: lru.New[digest, refusal](maxRefusals),
		pollers: map[pollerKey]*poller[T]{},
	}
}

// Watch starts a watch. The watch ends when ctx ends or when it is stopped. All errors are Status
// errors.
func (h *Hub[T]) Watch(ctx context.Context, req Request[T]) (watch.Interface, error) {
	from, err := parseOptions(req.Options)
	if err != nil {
		return nil, err
	}
	req.Status = withAdvice(req.Status)
	key := pollerKey{req.Scope, req.View}
	if r, _ := h.refused.Get(digestOf(key)); time.Now().Before(r.until) {
		return nil, req.Status(budget.Refuse(r.err))
	}
	list := newListKey(ctx, req.Scope, from.version)
	if seen, ok := h.lists.seen.Get(list); ok {
		from.fingerprint = seen
		from.listed, _ = h.lists.records.Get(list)
	}
	slot, err := h.limiter.Acquire(ctx, req.Scope.Namespace)
	if err != nil {
		return nil, apistatus.TooMany("%d of your watches are open, which is the limit; watch a namespace instead of single pods", maxPerUser)
	}
	p := h.acquire(key)
	w := newWatcher(req, from, h.config.Memory.Lasting().Begin(req.Scope.Namespace))
	if err := p.join(ctx, w); err != nil {
		w.memory.Release()
		h.release(p)
		slot.Release()
		return nil, req.Status(err)
	}
	watches.Inc()
	go func() {
		defer slot.Release()
		defer h.release(p)
		defer w.memory.Release()
		defer watches.Dec()
		w.run(ctx)
	}()
	return w, nil
}

// acquire returns the poller for the key. The caller must release it.
func (h *Hub[T]) acquire(key pollerKey) *poller[T] {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.pollers[key]
	if p == nil {
		p = newPoller(h.config, key)
		h.pollers[key] = p
	}
	p.users++
	if p.expiry != nil {
		p.expiry.Stop()
		p.expiry = nil
	}
	return p
}

func (h *Hub[T]) release(p *poller[T]) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p.users--; p.users > 0 || h.pollers[p.key] != p {
		return
	}
	if err := p.endError(); isTooLarge(err) {
		h.refused.Add(digestOf(p.key), refusal{err, time.Now().Add(journal.RefusalTime)}, 1)
	}
	idle := 0
	for _, other := range h.pollers {
		if other.users == 0 {
			idle++
		}
	}
	if idle > maxIdle || !p.resumable() {
		delete(h.pollers, p.key)
		go p.free()
		return
	}
	var timer *time.Timer
	timer = time.AfterFunc(idleTimeout, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if p.expiry == timer && h.pollers[p.key] == p {
			delete(h.pollers, p.key)
			go p.free()
		}
	})
	p.expiry = timer
}
