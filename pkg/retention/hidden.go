// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"maps"
	"slices"
	"time"

	"example.io/coredump/pkg/storage"
)

// HiddenData describes the data of one UID that no namespace of the cluster can see.
type HiddenData struct {
	Namespace string
	Origin
	// NameExists is true if another namespace has the name now.
	NameExists bool
	// Deleted is true if the cluster of the data has seen the deletion of its namespace.
	Deleted bool
	// EarliestRemoval is the end of the grace period. It is zero if none runs.
	EarliestRemoval time.Time
}

// HiddenData returns the hidden data of inv, sorted by name and UID. It omits a UID that a returned
// one has inherited, because a restore of the heir includes it. Call UpdateMissing first.
func (c *Cluster) HiddenData(ctx context.Context, b storage.Bucket, p Policy, inv *Inventory) (all []HiddenData) {
	found := map[string]HiddenData{}
	add := func(namespace string, from *Origin) {
		key := missingKey(namespace, from.NamespaceUID)
		if namespace != storage.UnknownNamespace && !c.sees(namespace, from) && found[key].ClusterUID == "" {
			found[key] = HiddenData{Namespace: namespace, Origin: *from, NameExists: c.has(namespace)}
		}
	}
	for _, crashes := range inv.Crashes { // its origin can be unreadable
		add(crashes.Namespace, &Origin{NamespaceUID: crashes.Owner})
	}
	for namespace, from := range inv.origins() {
		add(namespace, from)
	}
	missing := map[string]map[string]time.Time{} // by the UID of another cluster
	for _, key := range slices.Sorted(maps.Keys(found)) {
		h := found[key]
		if c.hasHiddenHeir(h, found) {
			continue
		}
		if _, hasState := inv.states[h.ClusterUID]; hasState && h.ClusterUID != "" && !c.owns(&h.Origin) {
			if _, read := missing[h.ClusterUID]; !read {
				state, _ := LoadState(ctx, b, h.ClusterUID) // empty after an error
				missing[h.ClusterUID] = state.MissingNamespaces
			}
			_, h.Deleted = missing[h.ClusterUID][key]
		}
		h.Deleted = h.Deleted || c.owns(&h.Origin)
		if since, grace := c.Missing[key], p.grace(h.Namespace, c); !since.IsZero() && grace > 0 {
			h.EarliestRemoval = since.Add(grace)
		}
		all = append(all, h)
	}
	return all
}

// hasHiddenHeir reports whether one of the hidden UIDs has inherited h, and not also the reverse.
func (c *Cluster) hasHiddenHeir(h HiddenData, hidden map[string]HiddenData) bool {
	return slices.ContainsFunc(c.grants.Of(h.Namespace, h.NamespaceUID), func(g storage.Grant) bool {
		_, isHidden := hidden[missingKey(h.Namespace, g.HeirUID)]
		return isHidden && !c.grants.Inherited(h.Namespace, h.NamespaceUID).Contains(g.HeirUID)
	})
}
