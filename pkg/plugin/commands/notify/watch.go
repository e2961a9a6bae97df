// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"cmp"
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/duration"
)

// watchTime is the length of a watch. Only a new one names the namespaces that the server skips.
const watchTime = 30 * time.Minute

// keepWatching repeats watches until ctx ends. Each costs a list of the bucket, so the pause grows
// while they fail.
func (n *notifier) keepWatching(ctx context.Context) {
	for pause := n.interval; ctx.Err() == nil; pause = min(2*pause, 6*n.interval) {
		if err := n.watch(ctx); err != nil && ctx.Err() == nil {
			n.watching.Store(0)
			klog.FromContext(ctx).Error(err, "Failed to watch crash groups; will retry")
		} else {
			pause = n.interval
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// watch notices groups until the server ends the watch.
func (n *notifier) watch(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, watchTime+time.Minute)
	defer cancel()
	w, gaps, err := n.WatchGroups(ctx, n.Namespace, watchTime)
	if err != nil {
		return err
	}
	defer w.Stop()
	for name, ns := range n.all {
		ns.skipped = gaps.Skipped[name] != ""
	}
	for name, warning := range gaps.Skipped {
		klog.FromContext(ctx).Error(errors.New(warning), "Failed to read namespace", "namespace", name)
		n.update(name, func(ns *namespace) { ns.skipped = true })
	}
	// client-go reports a timeout or a broken connection as a watch that ends at once.
	established := time.AfterFunc(n.interval, func() { n.watching.Store(1) })
	defer established.Stop()
	for e := range w.ResultChan() {
		if e.Type == watch.Error {
			return apierrors.FromObject(e.Object)
		}
		if g, ok := e.Object.(*v1alpha1.CrashGroup); ok && e.Type != watch.Deleted {
			n.notice(g)
		}
	}
	if established.Stop() {
		return errors.New("the watch ended at once")
	}
	return ctx.Err()
}

// state contains what must change in a group before it can have another event, except for a loop.
type state struct {
	// proof counts the first crashes, which can prove that the group is new.
	proof, incidents int64
	versions         int
	worseVersion     int
	worse            bool
}

// sighting is what the watch has reported about a group.
type sighting struct {
	state
	count int64
	last  time.Time
	// nextLoop is the lowest count that can prove another loop, or 0 if any crash can.
	nextLoop int64
}

// notice schedules a read of the namespace if a group can have an event. An old crash loop causes
// none, and neither does a single crash after a pause, except on the first day of a version.
func (n *notifier) notice(g *v1alpha1.CrashGroup) {
	s := &g.Status
	now := n.Now()
	current := sighting{
		state: state{min(s.Count, 3), s.Incidents, len(s.Versions), crashgroup.WorseVersion(s), crashgroup.BecameWorse(s)},
		count: s.Count, last: s.LastTime.Time,
	}
	began := g.CreationTimestamp.Time
	for _, v := range s.Versions {
		began = duration.Later(began, v.FirstTime.Time)
	}
	mayBeNews := now.Sub(began) < window || s.Incidents > 1 || current.worse
	n.update(g.Namespace, func(ns *namespace) {
		ns.skipped = false
		if now.Sub(current.last) > window {
			return
		}
		before, known := ns.seen[g.Name]
		current.nextLoop = before.nextLoop
		paused := current.last.Sub(before.last) >= crash.LoopEndsAfter
		single := paused && current.count == before.count+1 && now.Sub(began) > day
		tooFew := !paused && before.count < current.count && current.count < current.nextLoop
		mayLoop := canBeginLoop(g, now) && current.count != before.count && !single && !tooFew
		changed := mayBeNews && current.state != before.state
		if changed || mayLoop {
			ns.due = cmp.Or(ns.due, time.Now().Add(n.interval)) // other pods can still crash, and other records arrive
		}
		if len(ns.seen) < crashgroup.MaxGroups || known {
			ns.seen[g.Name] = current
		}
	})
}
