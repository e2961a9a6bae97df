// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"context"
	"maps"
	"slices"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/timeline"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/pkg/util/duration"
)

const (
	readTimeout = time.Minute
	// maxWorkloadList limits the bytes of a list of workloads or revisions, which tenants control.
	maxWorkloadList = 16 << 20
)

// readDue reads the namespaces that are due: those that have failed before, or else the others.
func (n *notifier) readDue(ctx context.Context, failed bool) {
	for ctx.Err() == nil {
		name, sent := n.takeDue(failed)
		if name == "" {
			return
		}
		err := n.read(ctx, name, sent, failed)
		if err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "Failed to read namespace; will retry", "namespace", name)
		}
		n.update(name, func(ns *namespace) {
			ns.reading = false
			ns.failed = err != nil
			if ns.failed {
				ns.due = time.Now().Add(3 * n.interval)
			}
		})
	}
}

// takeDue returns a namespace that the caller must read and a copy of its alerts, or "".
func (n *notifier) takeDue(failed bool) (string, map[string]alert) {
	for name, ns := range n.all {
		if !ns.due.IsZero() && time.Now().After(ns.due) && !ns.reading && ns.failed == failed {
			ns.due = time.Time{}
			ns.reading = true
			return name, maps.Clone(ns.alerts)
		}
	}
	return "", nil
}

// read adds the alerts of a namespace. On a retry, it continues if it cannot read the workloads,
// because a message without the change is better than none.
func (n *notifier) read(ctx context.Context, name string, sent map[string]alert, retry bool) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	groups, err := n.WorkloadGroups(ctx, name, "")
	if err != nil {
		return err
	}
	all, err := n.UpdateClaims(ctx, name, groups)
	if err != nil {
		if !retry {
			return err
		}
		klog.FromContext(ctx).Error(err, "Failed to read workloads; alerts lack their changes", "namespace", name)
	}
	workloads := map[string]*rollout.Workload{}
	for _, w := range all {
		workloads[w.Name] = w
	}
	now := n.App.Now()
	var events []event
	for i := range groups {
		g := &groups[i]
		w := workloads[g.Spec.Workload]
		if w != nil && retried(g, w) {
			if err := n.correctStart(ctx, g, w.Current); err != nil && !retry {
				return err
			}
		}
		if e, ok := eventOf(g, groups, w, now); ok {
			events = append(events, e)
		}
	}
	single, summarized := limit(events, sent)
	added := n.summaries(summarized, now)
	for _, e := range single {
		if _, known := sent[e.Name]; !known && e.end().After(now) {
			added[e.Name] = n.alertOf(ctx, e, workloads[e.Spec.Workload])
			klog.FromContext(ctx).Info("Created alert", "namespace", name, "group", e.Name, "reason", e.reason)
		}
	}
	n.update(name, func(ns *namespace) { maps.Copy(ns.alerts, added) })
	return nil
}

// correctStart moves the start of a rollout back to that of its pods that crash in a group. Without
// pods, it is the last progress, which advances whenever a crashed pod becomes ready again.
func (n *notifier) correctStart(ctx context.Context, g *v1alpha1.CrashGroup, v *timeline.Version) error {
	crashes, err := n.crashesOf(ctx, g, v.Revision)
	progress := v.Started
	for i := range crashes {
		if c := &crashes[i]; c.Spec.PodStartTime != nil && !c.LastTime().Before(progress) {
			v.Started = duration.Earlier(v.Started, c.Spec.PodStartTime.Time)
		}
	}
	return err
}

// crashesOf returns the newest crashes of a group that have a revision, without their stacks.
func (n *notifier) crashesOf(
	ctx context.Context, g *v1alpha1.CrashGroup, revision string,
) ([]v1alpha1.PodCrash, error) {
	small := *n.Session
	small.WithoutStacks = true
	crashes, err := small.GroupCrashes(ctx, g)
	other := func(c v1alpha1.PodCrash) bool { return crashgroup.Revision(c.Labels) != revision }
	return slices.DeleteFunc(crashes, other), err
}
