// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// current returns the newest version that has pods, or -1 if that is unknown.
func (t *Timeline) current() int {
	for i, p := range slices.Backward(t.periods) {
		if p.Running {
			return i
		}
	}
	return -1
}

// outlivedBy returns the older version that was rolled out again after v, or else one that has kept
// its pods. It returns nil if v was not withdrawn in these ways. A deleted version has the number
// 0, which fits because the controllers delete the lowest numbers first.
func (w *Workload) outlivedBy(v *Version) *Version {
	var again, kept *Version
	for i := range w.Versions {
		switch o := &w.Versions[i]; {
		case !o.Created.Before(v.Created):
		case o.Number > v.Number:
			if again == nil || o.Number < again.Number {
				again = o
			}
		case o.serves():
			kept = o
		}
	}
	return cmp.Or(again, kept)
}

// withdrawn reports whether an older version has outlived a version that crashed.
func (t *Timeline) withdrawn(crashed *v1alpha1.CrashVersion) bool {
	return t.outlivedBy(&t.periods[t.indexOf(crashed)].Version) != nil
}

// rollback returns the older version that directly replaced version i, or -1 if there is none. The
// numbers of the rollouts still show that after later rollouts.
func (t *Timeline) rollback(i int) int {
	v := &t.periods[i].Version
	to := t.outlivedBy(v)
	follows := func(p *period) bool { return p.Number == v.Number+1 }
	if to == nil || v.Number == 0 || to.Number <= v.Number || slices.ContainsFunc(t.periods[i:], follows) {
		return -1
	}
	return t.index[ID{revision: to.Revision}]
}

// HasRun reports whether the pods of a version became ready before another one replaced it at a
// time. Controllers do not record that. But they keep the older pods until then, and nobody leaves
// the first version, or one that fails for a whole trial, as it is.
func (w *Workload) HasRun(v *Version, replaced time.Time) bool {
	if v.Available || v.Revision == w.Stable {
		return true
	}
	if v.serves() {
		return false
	}
	handedOver := func(o Version) bool {
		return o.Number < v.Number && o.Stopped.After(v.Created) && !o.Stopped.After(replaced)
	}
	return v.First == 1 || replaced.Sub(v.Created) >= Trial || slices.ContainsFunc(w.Versions, handedOver)
}

// Status returns the versions that the cluster knows, or nil if it knows none or does not know
// which of them have pods. g must have a version.
func (t *Timeline) Status(g *v1alpha1.CrashGroup) *v1alpha1.WorkloadStatus {
	if len(t.Versions) == 0 || slices.ContainsFunc(t.Versions, func(v Version) bool { return v.Uncertain }) {
		return nil
	}
	replaced := map[int]*period{} // by the version to which the workload returned
	for i, p := range t.periods {
		replaced[t.rollback(i)] = p
	}
	var versions []v1alpha1.WorkloadVersion
	for i, p := range t.periods {
		if !p.exact {
			continue
		}
		v := v1alpha1.WorkloadVersion{
			Name: t.fieldName(i, g), DisplayName: t.Name(&p.Version, g), Revision: p.Revision,
			StartTime: metav1.NewTime(p.start), Running: p.Running,
		}
		if newer := replaced[i]; newer != nil && p.Started.After(newer.start) {
			v.RollbackTime = &metav1.Time{Time: p.Started}
		} else if newer != nil {
			v.RollbackTime = &metav1.Time{Time: newer.seen}
			v.RollbackEstimated = true
		}
		versions = append(versions, v)
	}
	first := t.periods[t.bug(&g.Status).first]
	return &v1alpha1.WorkloadStatus{Versions: versions, RolledBack: t.outlivedBy(&first.Version) != nil}
}
