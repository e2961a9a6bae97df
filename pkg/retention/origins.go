// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"context"
	"path"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

// ReadOrigins sets the origins of the data in inv that may not belong to an existing namespace.
// These are the dumps of deleted namespaces and of namespaces that are newer than one of their
// dumps, and the crash records and modules with another UID. It reads them from the records. It
// also takes the grants from inv, which must be the result of Scan.
func (c *Cluster) ReadOrigins(ctx context.Context, b storage.Bucket, inv *Inventory) error {
	c.grants = inv.grants
	dumps := storage.NewDumps(b)
	known := map[Origin]*Origin{}
	for ns := range groups(inv.Dumps, func(a, b *Dump) bool { return a.Namespace == b.Namespace }) {
		if !c.needsOrigins(ns) {
			continue
		}
		if err := readOrigins(ctx, dumps, ns, known); err != nil {
			return err
		}
	}
	if err := c.readCrashOrigins(ctx, dumps, inv); err != nil {
		return err
	}
	c.setModuleOrigins(inv, known)
	return nil
}

// setModuleOrigins gives each module the origin of the dumps, records or history of its namespace,
// because its key contains only the namespace's UID. known contains the origins of the dumps.
func (c *Cluster) setModuleOrigins(inv *Inventory, known map[Origin]*Origin) {
	for modules := range groups(inv.Dumps, func(a, b *Dump) bool { return a.Dir == b.Dir }) {
		if !modules[0].Module {
			continue
		}
		uid := path.Base(modules[0].Dir)
		origin := known[Origin{NamespaceUID: uid, ClusterUID: c.UID}]
		if crashes := inv.byOwner[storage.CrashKey{Namespace: modules[0].Namespace, Owner: uid}]; crashes != nil {
			crashes.hasModules = true
			origin = cmp.Or(origin, crashes.Origin)
		}
		origin = cmp.Or(origin, &Origin{NamespaceUID: uid})
		for _, d := range modules {
			d.Origin = origin
		}
	}
}

// readCrashOrigins sets the origins of the crash records of deleted namespaces. It omits those that
// take too long, which then do not count as deleted.
func (c *Cluster) readCrashOrigins(ctx context.Context, from *storage.Dumps, inv *Inventory) error {
	const sample = 500 // records, which fit into a page of a list
	late := countdown(timeLeft(ctx) / 6)
	for _, crashes := range inv.Crashes {
		if crashes.Namespace == storage.UnknownNamespace || c.Namespaces[crashes.Namespace].UID == crashes.Owner || late() {
			continue
		}
		slow, err := within(ctx, timeLeft(ctx)/30, func(ctx context.Context) (err error) {
			listed := *crashes
			if inv.lacksRecords {
				err = listed.list(ctx, from.Bucket(), sample)
			}
			if err == nil {
				crashes.Origin, err = readCrashOrigin(ctx, from, &listed)
			}
			return err
		})
		if slow {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to read the cluster of crash records; the next run tries again", "key", crashes.Dir())
		} else if err != nil {
			return err
		}
	}
	return nil
}

// needsOrigins reports whether the namespace of any of the dumps may have been deleted. All dumps
// must have the same namespace name.
func (c *Cluster) needsOrigins(dumps []*Dump) bool {
	if dumps[0].Namespace == storage.UnknownNamespace {
		return false
	}
	ns, exists := c.Namespaces[dumps[0].Namespace]
	for _, d := range dumps {
		if d.isComplete() && !d.Module && (!exists || d.created().Before(ns.Created)) {
			return true
		}
	}
	return false
}

// readOrigins sets the origins of dumps, which must belong to one namespace and be sorted by key.
// Other dumps may be added and removed at the same time. If a record cannot be parsed, the dump has
// no origin.
func readOrigins(ctx context.Context, from *storage.Dumps, dumps []*Dump, known map[Origin]*Origin) error {
	i := 0
	for l, err := range from.List(ctx, storage.Scope{Namespace: dumps[0].Namespace}, "") {
		if err != nil {
			return err
		}
		for i < len(dumps) && dumps[i].recordKey() < l.Object.Key {
			i++
		}
		if l.Record == nil || i == len(dumps) || dumps[i].recordKey() != l.Object.Key {
			continue
		}
		o := originOf(&l.Record.Spec)
		if known[o] == nil {
			known[o] = &o
		}
		dumps[i].Origin = known[o]
	}
	return nil
}
