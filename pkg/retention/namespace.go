// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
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

// replaced returns the earlier histories. gc deletes them, but a restore brings them back.
func (ns *namespace) replaced() []storage.Object { return ns.History[:max(0, len(ns.History)-1)] }

// existing returns the namespaces of the cluster that have crashes, dumps or a history, by their
// directory of crash records. It adds the missing directories to inv.
func (c *Cluster) existing(inv *Inventory) map[storage.CrashKey]*namespace {
	dumps := map[string][]*Dump{}
	for _, d := range inv.Dumps {
		if d.objects[record] && !d.Module {
			dumps[d.Namespace] = append(dumps[d.Namespace], d)
		}
	}
	all := map[storage.CrashKey]*namespace{}
	for name, ns := range c.Namespaces {
		k := storage.CrashKey{Namespace: name, Owner: ns.UID}
		if inv.byOwner[k] != nil || len(dumps[name]) > 0 {
			all[k] = &namespace{Crashes: inv.crashes(name, ns.UID), dumps: dumps[name]}
		}
	}
	return all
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

// due reports whether historyInterval has passed.
func (ns *namespace) due(now time.Time) bool {
	return now.Sub(ns.last().LastModified).Abs() >= historyInterval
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
			if !yield(storage.Object{Key: d.recordKey(), LastModified: d.Stored}) {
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
			if !yield(storage.Object{Key: key(ns.key(r)), LastModified: r.lastWrite()}) {
				return
			}
		}
	}
}
