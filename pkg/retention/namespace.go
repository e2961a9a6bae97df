// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

// namespace contains the crash records, the history and the dumps of an existing namespace.
type namespace struct {
	*Crashes
	// dumps are those with a record. Some can belong to an earlier namespace with the same name.
	dumps []*Dump
}

// last returns the object with the current history, if there is one.
func (ns *namespace) last() (last storage.Object) {
	if n := len(ns.History); n > 0 {
		last = ns.History[n-1]
	}
	return last
}

// namespaces returns the existing namespaces with crashes or a history, those with the oldest
// history first, and the number of all crash records.
func (h *Histories) namespaces(inv *Inventory) (all []*namespace, records int) {
	byName := map[string]*namespace{}
	for name, ns := range h.Cluster.Namespaces {
		byName[name] = &namespace{Crashes: &Crashes{CrashKey: storage.CrashKey{Namespace: name, Owner: ns.UID}}}
	}
	for _, c := range inv.Crashes {
		records += len(c.Records)
		if ns := byName[c.Namespace]; ns != nil && ns.Owner == c.Owner {
			ns.Crashes = c
		}
	}
	for _, d := range inv.Dumps {
		if ns := byName[d.Namespace]; ns != nil && d.objects[record] && !d.Module {
			ns.dumps = append(ns.dumps, d)
		}
	}
	for _, ns := range byName {
		if hasDir := inv.byOwner[ns.CrashKey] != nil; hasDir || len(ns.dumps) > 0 {
			all = append(all, ns)
		}
	}
	slices.SortFunc(all, func(a, b *namespace) int {
		return cmp.Or(a.last().LastModified.Compare(b.last().LastModified), cmp.Compare(a.Namespace, b.Namespace))
	})
	return all, records
}

// withoutRecord returns the dumps without a crash record, except those that are known to belong to
// an earlier namespace.
func (ns *namespace) withoutRecord() (dumps []*Dump) {
	for _, d := range ns.dumps {
		if !ns.contains(d.ID) && (d.Origin == nil || d.Origin.NamespaceUID == ns.Owner) {
			dumps = append(dumps, d)
		}
	}
	return dumps
}

// keepDumps keeps the dumps without a record in this run, unless the history has been stuck for
// days. counted is nil if it is unknown which of them the history contains.
func (ns *namespace) keepDumps(counted *history.History, now time.Time) {
	if len(ns.History) > 0 && now.Sub(ns.last().LastModified) >= RemovalDelay {
		return
	}
	for _, d := range ns.withoutRecord() {
		d.keep = counted == nil || !counted.Contains(d.ID)
	}
}

// interval returns the time between updates of the history. With many records it is shorter, so
// that those of the fastest crash loop since the last update fit into one page of a list.
func (ns *namespace) interval() time.Duration {
	if len(ns.Records) >= pageRecords {
		return historyInterval / 2
	}
	return historyInterval
}

// due reports whether the interval has passed.
func (ns *namespace) due(now time.Time) bool {
	return now.Sub(ns.last().LastModified).Abs() >= ns.interval()
}

// hasLateRecord reports whether a crash record has been stored since the history, so long after its
// crash that readers of that history may not list it. The history can be an hour younger than the
// list of its run.
func (ns *namespace) hasLateRecord() bool {
	saved := ns.last().LastModified
	return len(ns.Records) >= manyRecords && !saved.IsZero() && slices.ContainsFunc(ns.Records, func(r CrashRecord) bool {
		return saved.Sub(r.Stored()) < time.Hour && saved.Sub(storage.Key{ID: r.ID()}.Time()) > history.Overlap
	})
}

// complete returns history.Limits.Complete for an inventory that was listed at the given time.
func (ns *namespace) complete(counted *history.History, listed time.Time) time.Time {
	if len(ns.Records) < manyRecords {
		return time.Time{}
	}
	missing := ns.unlisted
	if i := slices.IndexFunc(ns.Records, func(r CrashRecord) bool { return !counted.Contains(r.ID()) }); i >= 0 {
		missing = ns.Records[i].ID()
	}
	if missing != "" {
		if t := (storage.Key{ID: missing}).Time().Add(history.Overlap); t.Before(listed) {
			return t
		}
	}
	return listed
}

// stored returns a function that reports whether the bucket can contain the crash or its dump.
func (ns *namespace) stored() func(id string) bool {
	dumps := map[string]bool{}
	for _, d := range ns.dumps {
		dumps[d.ID] = true
	}
	return func(id string) bool {
		unknown := ns.unlisted != "" && id >= ns.unlisted
		return unknown || dumps[id] || ns.contains(id)
	}
}

// objects yields the object of each crash that history.History.Add requires: of all dumps, and
// of the oldest crash records that are not counted, at most the given number.
func (ns *namespace) objects(most int) iter.Seq[storage.Object] {
	return func(yield func(storage.Object) bool) {
		dumps := map[string]bool{}
		for _, d := range ns.dumps {
			if d.removed {
				continue
			}
			dumps[d.ID] = true
			if !yield(storage.Object{Key: d.Record(), LastModified: d.Stored}) {
				return
			}
		}
		yielded := 0
		for i := range ns.Records {
			r := &ns.Records[i]
			if r.counted || dumps[r.ID()] {
				continue
			}
			if yielded++; yielded > most {
				return
			}
			key := storage.CrashKey.Record
			if r.core {
				key = storage.CrashKey.CoreRecord
			}
			if !yield(storage.Object{Key: key(ns.key(r)), LastModified: r.Stored()}) {
				return
			}
		}
	}
}
