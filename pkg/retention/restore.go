// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

// ErrHistoryNotInherited means that a restore has given the data, but not the earlier history.
var ErrHistoryNotInherited = errors.New("its groups do not count the earlier crashes")

// Restore gives the data of an earlier namespace to the one that has its name now, its heir. A UID
// gets only one heir without a Confirmation, so a Job that runs again gives nothing to a later
// owner of the name.
type Restore struct {
	storage.Grant
	// Inherited contains the UIDs that the earlier namespace has inherited. The heir gets them too.
	Inherited []string
	// Dumps is the number of dumps with the earlier UID or one of these.
	Dumps int
	// Refusal is not nil if the restore can give the data to another tenant. It says what to do.
	Refusal error
	// FirstHeirs contains the grants of the data in other clusters, if this one would be a second
	// heir. Unconfirmed is then true, until Confirmation.CheckRestores has accepted a code.
	FirstHeirs  []storage.Grant
	Unconfirmed bool
}

// Earlier returns the namespace whose data the restore gives away.
func (r Restore) Earlier() NamespaceID { return NamespaceID{r.Namespace, r.EarlierUID} }

// Heir returns the namespace that gets the data.
func (r Restore) Heir() NamespaceID { return NamespaceID{r.Namespace, r.HeirUID} }

// GivesData reports whether the restore is neither refused nor needless.
func (r Restore) GivesData() bool { return r.Refusal == nil && r.HeirUID != r.EarlierUID }

// PlanRestore plans the restore of one of the Requested UIDs in a cluster.
func (n *NamespaceData) PlanRestore(uid string, c *Cluster) Restore {
	r := Restore{
		Namespace: n.Name, EarlierUID: uid, HeirUID: c.Namespaces[n.Name].UID, ClusterUID: c.UID,
		Dumps: n.Dumps(uid),
	}
	for other := range n.grants.Inherited(n.Name, uid).All() {
		if other != r.HeirUID && !slices.Contains(r.Inherited, other) {
			r.Inherited = append(r.Inherited, other)
			r.Dumps += n.Dumps(other)
		}
	}
	earlier := n.grants.Of(n.Name, uid)
	here := slices.IndexFunc(earlier, func(g storage.Grant) bool { return g.ClusterUID == c.UID })
	switch {
	case r.HeirUID == "":
		r.Refusal = errors.New("the namespace does not exist; create it first")
	case len(n.Requested) > 1:
		r.Refusal = errors.New("several UIDs of this name have data, and they can be different tenants; restore one at a time")
	case r.HeirUID == uid || n.grants.Inherited(n.Name, r.HeirUID).Contains(uid):
	case here >= 0:
		r.Refusal = fmt.Errorf("its data was given to %s/%s in this cluster; if the name still has the same owner, restore that UID",
			n.Name, earlier[here].HeirUID)
	default:
		r.FirstHeirs, r.Unconfirmed = earlier, len(earlier) > 0
	}
	return r
}

// CheckRestores returns the code that confirms the restores, or "" if none gives data. It returns
// ErrWrongCode if c has a code for other restores. With the right one, it confirms them.
func (c Confirmation) CheckRestores(cluster *Cluster, restores []Restore) (code string, err error) {
	var grants []storage.Grant
	for _, r := range restores {
		if r.GivesData() {
			grants = append(append(grants, r.grants()...), r.FirstHeirs...)
		}
	}
	for i := range grants {
		grants[i].Saved = time.Time{} // a repeat writes them again
	}
	if code, err = c.check(subject{Operation: "restore", ClusterUID: cluster.UID, Content: grants}); err != nil || len(grants) == 0 {
		return "", err
	}
	for i := range restores {
		restores[i].Unconfirmed = restores[i].Unconfirmed && c.Code == ""
	}
	return code, nil
}

// grants returns the grant, and then one for each inherited UID.
func (r Restore) grants() []storage.Grant {
	all := []storage.Grant{r.Grant}
	for _, uid := range r.Inherited {
		g := r.Grant
		g.EarlierUID = uid
		all = append(all, g)
	}
	return all
}

// Execute saves the grants, and then adds the history. The grant of the earlier UID comes first, so
// that an interrupted restore cannot get a second heir. A repeat finishes it. Execute fails for a
// restore that gives no data or is unconfirmed.
func (r Restore) Execute(ctx context.Context, b storage.Bucket) error {
	if !r.GivesData() || r.Unconfirmed {
		return fmt.Errorf("the restore of %s is not allowed", r.Earlier())
	}
	for _, g := range r.grants() {
		if err := g.Save(ctx, b); err != nil {
			return err
		}
	}
	err := history.Inherit(ctx, b, r.Grant)
	if errors.Is(err, storage.ErrCorrupt) || errors.Is(err, storage.ErrTooManyCrashes) || errors.Is(err, storage.ErrInvalid) {
		return fmt.Errorf("%w: %w", ErrHistoryNotInherited, err)
	}
	return err
}
