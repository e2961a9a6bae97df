// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashloop"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/pkg/util/duration"
)

const (
	readTimeout = time.Minute
	// maxWorkloadList limits the bytes of a list of workloads or revisions, which tenants control.
	maxWorkloadList = 16 << 20
	// maxHistories limits the workloads of a namespace whose records are read at once. It exceeds
	// maxEvents, so that a larger outage gets a summary.
	maxHistories = 30
	// historyMemory limits the bytes of the histories that are kept between reads.
	historyMemory = 32 << 20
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
		due := !ns.due.IsZero() && time.Now().After(ns.due)
		if due && !ns.reading && ns.failed == failed {
			ns.due = time.Time{}
			ns.reading = true
			return name, maps.Clone(ns.alerts)
		}
	}
	return "", nil
}

// read adds the alerts of a namespace. On a retry, it continues if it cannot read the workloads or
// the records, because a message without the change is better than none.
func (n *notifier) read(ctx context.Context, name string, sent map[string]alert, retry bool) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	groups, err := n.WorkloadGroups(ctx, name, "")
	if err != nil {
		return err
	}
	versions, err := n.UpdateClaims(ctx, name, groups)
	if err != nil {
		if !retry {
			return err
		}
		klog.FromContext(ctx).Error(err, "Failed to read workloads; alerts lack their changes", "namespace", name)
	}
	now := n.Now()
	workloads := workloadsOf(groups, versions, now)
	if err = n.readHistories(ctx, workloads); err != nil && !retry {
		return err
	}
	var events []event
	for _, w := range workloads {
		events = append(events, w.events(groups, sent)...)
	}
	single, summarized := limit(events, sent)
	added := n.summaries(summarized, now)
	for _, e := range single {
		current := e.end().After(now) && now.Sub(e.Status.LastTime.Time) < window
		if current && !hasKey(sent, e) {
			added[e.key()] = n.alertOf(ctx, e, workloads[e.Spec.Workload].versions)
			klog.FromContext(ctx).Info("Created alert", "namespace", name, "group", e.Name, "reason", e.reason)
		}
	}
	n.update(name, func(ns *namespace) { maps.Copy(ns.alerts, added) })
	return err
}

// workloadsOf returns the workloads of groups by their names, without their histories.
func workloadsOf(groups []v1alpha1.CrashGroup, versions []*rollout.Workload, now time.Time) map[string]*workload {
	all := map[string]*workload{}
	for i := range groups {
		name := groups[i].Spec.Workload
		if all[name] == nil {
			all[name] = &workload{history: &crashloop.History{}, now: now}
		}
		all[name].groups = append(all[name].groups, &groups[i])
	}
	for _, v := range versions {
		if w := all[v.Name]; w != nil {
			w.versions = v
		}
	}
	return all
}

// readHistories reads the records of the workloads in which a loop can have begun. If they are more
// than maxHistories, it prefers those that have crashed last. After a rollout, a crash stays recent
// for longer, so that an outage does not hide a bad version.
func (n *notifier) readHistories(ctx context.Context, all map[string]*workload) error {
	last := map[*workload]time.Time{}
	for _, w := range all {
		var lead time.Duration
		if w.hasRolloutInWindow() {
			lead = crashversion.StartPeriod
		}
		for _, g := range w.groups {
			if canBeginLoop(g, w.now) {
				last[w] = duration.Later(last[w], g.Status.LastTime.Add(lead))
			}
		}
	}
	wanted := slices.SortedFunc(maps.Keys(last), func(a, b *workload) int {
		byName := cmp.Compare(a.groups[0].Name, b.groups[0].Name) // so that all replicas choose the same
		return cmp.Or(last[b].Compare(last[a]), byName)
	})
	ctx, cancel := context.WithTimeout(ctx, readTimeout/2) // the alerts can need requests too
	defer cancel()
	var failed error
	for _, w := range wanted[:min(len(wanted), maxHistories)] {
		g := w.groups[0]
		if history, err := n.historyOf(ctx, w); err != nil {
			failed = cmp.Or(failed, fmt.Errorf("list the crashes of %s: %w", g.Spec.Workload, err))
		} else {
			w.history = history
			n.noteSteadyLoops(w)
		}
	}
	return failed
}

// knownHistory is a history, and the state of its groups before it was read.
type knownHistory struct {
	history *crashloop.History
	groups  string
}

// historyOf returns the history of a workload. It sends no request if its groups are unchanged.
func (n *notifier) historyOf(ctx context.Context, w *workload) (*crashloop.History, error) {
	var groups strings.Builder
	for _, g := range w.groups {
		fmt.Fprintln(&groups, g.Name, g.Status.Count, g.Status.LastTime.Unix(), crashloop.IsUsual(g, w.now))
	}
	g := w.groups[0]
	key := g.Namespace + "/" + g.Spec.Workload
	if known, _ := n.histories.Get(key); known.groups == groups.String() {
		return known.history, nil
	}
	history, err := n.History(ctx, g.Namespace, g.Spec.Workload, w.groups)
	if err != nil {
		return nil, err
	}
	n.histories.Add(key, knownHistory{history, groups.String()}, int64(len(key)+groups.Len()+sizeOf(history)))
	return history, nil
}

// sizeOf estimates the memory of a history, in bytes.
func sizeOf(h *crashloop.History) (size int) {
	const perByteOfJSON, perFailure = 3, 128
	for i := range h.Records {
		data, _ := json.Marshal(&h.Records[i]) // it was decoded from JSON
		size += perByteOfJSON * len(data)
	}
	for _, s := range h.Series {
		size += perFailure * len(s.Failures)
	}
	return size
}

// noteSteadyLoops sets sighting.nextLoop for the groups of a workload.
func (n *notifier) noteSteadyLoops(w *workload) {
	for _, g := range w.groups {
		var nextLoop int64
		if w.history.IsSteady(g.Name) {
			nextLoop = g.Status.Count + crashversion.LoopFailures
		}
		n.update(g.Namespace, func(ns *namespace) {
			if s, known := ns.seen[g.Name]; known {
				s.nextLoop = nextLoop
				ns.seen[g.Name] = s
			}
		})
	}
}
