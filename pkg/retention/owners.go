// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"example.io/coredump/pkg/storage"
)

// NamespaceID identifies the namespace to which data belongs. A later namespace with the same name
// has another UID.
type NamespaceID struct{ Name, UID string }

// String returns NAME/UID.
func (id NamespaceID) String() string { return id.Name + "/" + id.UID }

func (id NamespaceID) compare(other NamespaceID) int { return cmp.Compare(id.String(), other.String()) }

// Owner is a namespace that has data in the bucket. Its UIDs are valid or empty, so they are safe
// to print. Data without a valid UID has the empty one.
type Owner struct {
	NamespaceID
	// ClusterUID is the cluster of the namespace. It is empty if that is unknown.
	ClusterUID string
	// Visible is true if a namespace of this cluster sees the data.
	Visible bool
	// Deleted is true if the data is not visible, and its cluster has seen the deletion of its
	// namespace. DeletionsUnknown is true if the state of that cluster is missing or unreadable.
	Deleted, DeletionsUnknown bool
}

// Owners returns the owners of the data in inv, sorted by name and UID. Unidentified dumps have
// none. It reads only the states of other clusters, so it can miss an owner that has only dumps.
//
// c is nil if the cluster is unknown. Owners then knows only the UIDs in the keys, and sets no
// other field. Otherwise, call ReadOrigins first.
func (c *Cluster) Owners(ctx context.Context, b storage.Bucket, inv *Inventory) []Owner {
	origins := c.ownerOrigins(inv)
	states := map[string]*State{} // of other clusters
	var all []Owner
	for _, id := range slices.SortedFunc(maps.Keys(origins), NamespaceID.compare) {
		from := origins[id]
		o := Owner{NamespaceID: id, ClusterUID: validUID(from.ClusterUID)}
		switch {
		case c == nil:
		case c.sees(id.Name, from):
			o.Visible = true
		case c.owns(from):
			o.Deleted = true
		default:
			if states[o.ClusterUID] == nil {
				states[o.ClusterUID] = inv.stateOf(ctx, b, o.ClusterUID)
			}
			state := states[o.ClusterUID]
			_, o.Deleted = state.MissingNamespaces[id.String()]
			o.DeletionsUnknown = !state.hasLimits() && state.MissingNamespaces == nil
		}
		all = append(all, o)
	}
	return all
}

// ownerOrigins returns an origin for each owner. It prefers one that names the cluster.
func (c *Cluster) ownerOrigins(inv *Inventory) map[NamespaceID]*Origin {
	found := map[NamespaceID]*Origin{}
	add := func(name string, from *Origin) {
		id := NamespaceID{name, validUID(from.NamespaceUID)}
		if name != storage.UnknownNamespace && (found[id] == nil || found[id].ClusterUID == "") {
			found[id] = from
		}
	}
	// ReadOrigins omits the data of existing namespaces, and what it cannot read.
	addUnread := func(name, uid string) {
		from := &Origin{NamespaceUID: uid}
		if c != nil && c.Namespaces[name].UID == uid {
			from.ClusterUID = c.UID
		}
		add(name, from)
	}
	for _, crashes := range inv.Crashes {
		addUnread(crashes.Namespace, crashes.Owner)
	}
	for _, d := range inv.Dumps {
		if d.Module && d.Origin == nil && d.isComplete() {
			addUnread(d.Namespace, path.Base(d.Dir))
		}
	}
	for name, from := range inv.origins() {
		add(name, from)
	}
	return found
}

// stateOf returns the state of a cluster. It is empty if it is missing or cannot be read.
func (inv *Inventory) stateOf(ctx context.Context, b storage.Bucket, clusterUID string) *State {
	if _, exists := inv.states[clusterUID]; !exists || clusterUID == "" {
		return &State{}
	}
	state, _ := LoadState(ctx, b, clusterUID) // empty after an error
	return state
}

// validUID returns a UID from a record, or "" if it is invalid.
func validUID(uid string) string {
	if !storage.ValidUID(uid) {
		return ""
	}
	return uid
}

// Hidden returns the owners whose data no namespace of the cluster can see. It omits a UID that a
// returned one has inherited, because a restore of the heir includes it.
func (c *Cluster) Hidden(owners []Owner) []Owner {
	return c.withoutInherited(slices.DeleteFunc(slices.Clone(owners), func(o Owner) bool { return o.Visible }))
}

// withoutInherited omits each owner that another one has inherited, and not also the reverse.
func (c *Cluster) withoutInherited(owners []Owner) []Owner {
	present := map[NamespaceID]bool{}
	for _, o := range owners {
		present[o.NamespaceID] = true
	}
	return slices.DeleteFunc(owners, func(o Owner) bool {
		return slices.ContainsFunc(c.grants.Of(o.Name, o.UID), func(g storage.Grant) bool {
			return present[NamespaceID{o.Name, g.HeirUID}] && !c.grants.Inherited(o.Name, o.UID).Contains(g.HeirUID)
		})
	})
}

// EarliestRemoval returns the end of the grace period of a deleted namespace, or the zero time if
// none runs. Call UpdateMissing first.
func (c *Cluster) EarliestRemoval(p Policy, id NamespaceID) time.Time {
	since, grace := c.Missing[id.String()], p.grace(id.Name, c)
	if since.IsZero() || grace == 0 {
		return time.Time{}
	}
	return since.Add(grace)
}
