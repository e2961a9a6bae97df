// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/lru"
)

// readers is the number of namespaces that are read at the same time. One more reader repeats those
// that have failed, so that they delay no others.
const readers = 3

// notifier keeps the current alerts, and sends them.
type notifier struct {
	*cluster.Session
	options

	watching, failingAlertmanagers atomic.Int64

	// histories contains the last history of each workload, by NAMESPACE/KIND/NAME.
	histories *lru.Cache[string, knownHistory]

	mu         sync.Mutex // protects namespaces and their fields
	namespaces map[string]*namespace
}

// namespace is what notify remembers of a namespace with recent crashes.
type namespace struct {
	// seen contains what the watch has reported last about each group with a recent crash.
	seen map[string]sighting
	// due is the time from which the namespace must be read, or the zero time.
	due time.Time
	// failed is true if the last read failed, and skipped if the watch omits the namespace.
	reading, failed, skipped bool
	// alerts contains the alerts by the keys of their events, and the summaries.
	alerts map[string]alert
}

func newNotifier(s *cluster.Session, o options) *notifier {
	return &notifier{
		Session: s, options: o, histories: lru.New[string, knownHistory](historyMemory), namespaces: map[string]*namespace{},
	}
}

// loop works until ctx ends.
func (n *notifier) loop(ctx context.Context) {
	var running sync.WaitGroup
	repeat := func(f func(context.Context)) { running.Go(func() { wait.UntilWithContext(ctx, f, n.interval) }) }
	running.Go(func() { n.keepWatching(ctx) })
	repeat(func(context.Context) { n.expire() })
	for i := range readers + 1 {
		repeat(func(ctx context.Context) { n.readDue(ctx, i == readers) })
	}
	for _, address := range n.alertmanagers {
		repeat(n.sender(address))
	}
	running.Wait()
}

// sender returns a function that sends all alerts, because Alertmanager forgets them at a restart.
func (n *notifier) sender(address string) func(context.Context) {
	var failing int64
	return func(ctx context.Context) {
		before := failing
		failing = 0
		if err := post(ctx, address, n.credentials, n.alerts()); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "Failed to send alerts; will retry", "alertmanager", address)
			failing = 1
		}
		n.failingAlertmanagers.Add(failing - before)
	}
}

// update calls f for a namespace, which it creates if necessary.
func (n *notifier) update(name string, f func(*namespace)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.namespaces[name] == nil {
		n.namespaces[name] = &namespace{seen: map[string]sighting{}, alerts: map[string]alert{}}
	}
	f(n.namespaces[name])
}

// all yields the namespaces while it holds the lock.
func (n *notifier) all(yield func(string, *namespace) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.All(n.namespaces)(yield)
}

// expire forgets the alerts that have ended, and the namespaces without recent crashes.
func (n *notifier) expire() {
	now := n.Now()
	for name, ns := range n.all {
		maps.DeleteFunc(ns.alerts, func(_ string, a alert) bool { return !a.EndsAt.After(now) })
		maps.DeleteFunc(ns.seen, func(_ string, s sighting) bool { return now.Sub(s.last) > window })
		if len(ns.alerts)+len(ns.seen) == 0 && !ns.reading && !ns.skipped {
			delete(n.namespaces, name)
		}
	}
}

// alerts returns the current alerts. They start now, because Alertmanager would not wait for the
// other alerts of an incident if the first one had started long ago. It keeps the earliest start.
func (n *notifier) alerts() (all []alert) {
	now := n.Now()
	for _, ns := range n.all {
		for _, a := range ns.alerts {
			a.StartsAt = duration.Earlier(now, a.EndsAt)
			all = append(all, a)
		}
	}
	return all
}

func (n *notifier) failingNamespaces() (count int64) {
	for _, ns := range n.all {
		if ns.failed || ns.skipped {
			count++
		}
	}
	return count
}
