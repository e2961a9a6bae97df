// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/plugin/cluster"
)

// readers is the number of namespaces that are read at the same time. One more reader repeats those
// that have failed, so that they delay no others.
const readers = 3

// notifier keeps the current alerts, and sends them.
type notifier struct {
	*cluster.Session
	options

	watching, failingAlertmanagers atomic.Int64

	mu         sync.Mutex // protects namespaces and their fields
	namespaces map[string]*namespace
}

// namespace is what notify remembers of a namespace with recent crashes.
type namespace struct {
	// seen contains the states of groups that the watch has reported, with their last crashes.
	seen map[state]time.Time
	// due is the time from which the namespace must be read, or the zero time.
	due time.Time
	// failed is true if the last read failed, and skipped if the watch omits the namespace.
	reading, failed, skipped bool
	// alerts contains the alerts by the name of their group, and summaries by their period.
	alerts map[string]alert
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
		n.namespaces[name] = &namespace{seen: map[state]time.Time{}, alerts: map[string]alert{}}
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
	now := n.App.Now()
	for name, ns := range n.all {
		maps.DeleteFunc(ns.alerts, func(_ string, a alert) bool { return !a.EndsAt.After(now) })
		maps.DeleteFunc(ns.seen, func(_ state, last time.Time) bool { return now.Sub(last) > window })
		if len(ns.alerts)+len(ns.seen) == 0 && !ns.reading && !ns.skipped {
			delete(n.namespaces, name)
		}
	}
}

func (n *notifier) alerts() (all []alert) {
	for _, ns := range n.all {
		all = slices.AppendSeq(all, maps.Values(ns.alerts))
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
