// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"slices"
)

// ClusterRestore contains the namespaces of a cluster whose names have other UIDs in this one.
type ClusterRestore struct {
	// Selected are to be restored. It includes restored ones, so that a repeat finishes an
	// interrupted restore. A name can have several.
	Selected []NamespaceID
	// Deleted are omitted, because the other cluster has seen their deletion. So they can be
	// earlier tenants.
	Deleted []NamespaceID
	// DeletionsUnknown is true if earlier tenants can be among Selected.
	DeletionsUnknown bool
}

// PlanRestore selects the owners that belong to a cluster, which can be c itself, except for some
// names. It returns an error if the cluster has no data of such a name, which is then probably
// misspelled.
func (c *Cluster) PlanRestore(clusterUID string, owners []Owner, excluded []string) (r ClusterRestore, _ error) {
	owners = slices.DeleteFunc(slices.Clone(owners), func(o Owner) bool { return o.ClusterUID != clusterUID })
	for _, name := range excluded {
		if !slices.ContainsFunc(owners, func(o Owner) bool { return o.Name == name }) {
			return ClusterRestore{}, fmt.Errorf("the cluster %s has no data of %s", clusterUID, name)
		}
	}
	var selected []Owner
	for _, o := range owners {
		switch present := c.Namespaces[o.Name].UID; {
		case present == "", present == o.UID, o.UID == "", slices.Contains(excluded, o.Name):
		case o.Deleted && clusterUID != c.UID:
			r.Deleted = append(r.Deleted, o.NamespaceID)
		default:
			selected = append(selected, o)
			r.DeletionsUnknown = r.DeletionsUnknown || o.DeletionsUnknown
		}
	}
	for _, o := range c.withoutInherited(selected) {
		r.Selected = append(r.Selected, o.NamespaceID)
	}
	r.Deleted = slices.DeleteFunc(r.Deleted, func(id NamespaceID) bool { // restored since that cluster's last run
		return slices.ContainsFunc(r.Selected, func(heir NamespaceID) bool {
			return heir.Name == id.Name && c.grants.Inherited(heir.Name, heir.UID).Contains(id.UID)
		})
	})
	return r, nil
}
