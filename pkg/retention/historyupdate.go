// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

// maxAdded limits the memory for the crash records that one update adds to a history.
const maxAdded = 250_000

// update returns the number of crashes that it has added. It always saves the history if it is due.
// After half of the time of ctx, it saves what it has read, and leaves the rest to the next run.
func (h *Histories) update(ctx context.Context, ns *namespace, due bool) (added int, err error) {
	counted, err := history.Read(ctx, h.Bucket, ns.Namespace, ns.Owner, ns.last())
	if err != nil {
		return 0, err
	}
	if h.thins(ns) {
		counted.ForgetUnknownSeries()
		ns.markSurplus(counted, h.Policy.maxRecords(ns.Namespace))
	}
	for i := range ns.Records {
		r := &ns.Records[i]
		r.counted = counted.Contains(r.ID())
	}
	if h.DryRun {
		return 0, nil
	}
	late := countdown(timeLeft(ctx) / 2)
	objects := ns.objects(min(maxAdded, h.freeIDs(ctx, ns, counted)))
	inTime := func(yield func(storage.Object) bool) {
		objects(func(obj storage.Object) bool { return !late() && yield(obj) })
	}
	added, err = counted.Add(ctx, storage.NewCrashes(h.Bucket), inTime, h.known)
	if err != nil || added == 0 && !due {
		return added, err
	}
	if late() {
		ns.keepDumps(counted, h.Limits.Now)
	}
	limits := h.Limits
	// A history that another run has saved during the list can contain records that the list lacks.
	limits.Thinned = h.Policy.maxRecords(ns.Namespace) > 0 && !ns.last().LastModified.After(h.Limits.Now)
	limits.Stored = ns.stored()
	limits.Complete = ns.complete(counted, h.Limits.Now)
	return added, counted.Save(ctx, h.Bucket, h.Cluster.UID, limits)
}

// thins reports whether RuleMaxRecordsPerGroup can select records of a namespace.
func (h *Histories) thins(ns *namespace) bool {
	most := h.Policy.maxRecords(ns.Namespace)
	return most > 0 && len(ns.Records) > most && !h.Policy.AgesUnknown
}

// freeIDs returns the number of crash records that can be added to the history of a namespace. The
// history must contain the IDs of all stored crashes that it counts. Readers count the other
// records themselves, and later runs add them when older ones have been removed.
func (h *Histories) freeIDs(ctx context.Context, ns *namespace, counted *history.History) int {
	free := h.Limits.MaxCrashes - len(ns.dumps)
	if ns.unlisted != "" {
		free -= counted.CountFrom(ns.unlisted)
	}
	if h.Limits.MaxCrashes == 0 || len(ns.Records) <= free {
		return len(ns.Records)
	}
	klog.FromContext(ctx).Info("[coredump] The namespace has more crash records than fit into its history; the newest ones are added when older ones have been removed",
		"namespace", ns.Namespace, "records", len(ns.Records))
	for i := range ns.Records {
		if ns.Records[i].counted {
			free--
		}
	}
	return free
}

// known reports whether it is known what became of the core, or no longer expected.
func (h *Histories) known(l storage.ListedCrash) bool {
	return l.Record.Status.Core.State != v1alpha1.CorePending || h.Limits.Now.Sub(l.Object.LastModified) > historyInterval
}
