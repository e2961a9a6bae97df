// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

import (
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/util/duration"
)

// maxRollouts limits the list of rollouts, because a tenant can write any number into an object.
const maxRollouts = 100

// Regression is the step from a version that worked to one that fails.
type Regression struct {
	// Good is the last version that worked, or nil if the known rollouts do not reach back to it.
	// It is the same as Bad if that version has worked before.
	Good *Version
	// Bad is the first version after Good that has the crashes.
	Bad *Version
	// Replaced is the time by which another rollout had followed that of Good.
	Replaced time.Time
}

// Regression goes back from the rollout of v that began at start, to the last version that worked.
// It skips the rollouts that were stuck, and the versions that failed throughout. g has the crashes
// of v. If g is nil, it skips only the rollouts that were stuck, and Bad is v.
func (t *Timeline) Regression(v *Version, start time.Time, g *v1alpha1.CrashGroup) Regression {
	all := t.rollouts()
	earlier := all[:indexOfRollout(all, v, start)]
	r := Regression{Bad: v, Replaced: start}
	for i, o := range slices.Backward(earlier) {
		failed := g != nil && start.Sub(o.Created) < Trial && t.failedThroughout(o, r.Replaced, g)
		if !failed && !t.wasStuck(all, i, r.Replaced) {
			r.Good = o
			break
		}
		if g != nil && o.HasCrashOf(g) {
			r.Bad = o
		}
		if isFirst := !slices.Contains(earlier[:i], o); isFirst { // later rollouts have no time
			r.Replaced = o.Created
		}
	}
	return r
}

// rollouts returns the version of each rollout, the oldest first. The list begins after the highest
// number that no version can have.
func (w *Workload) rollouts() (all []*Version) {
	var n int64
	for _, v := range w.Versions {
		n = max(n, v.Number)
	}
	existing := len(w.Versions) // the others were created after rollout n
	for ; n > 0 && len(all) < maxRollouts; n-- {
		hasNumber := func(v Version) bool { return v.Number == n || slices.Contains(v.Earlier, n) }
		found := slices.IndexFunc(w.Versions, hasNumber)
		// A ControllerRevision keeps only its last number. A missing one belongs to the newest
		// renumbered version, but no version has two rollouts in a row.
		for i := existing - 1; found < 0 && i >= 0; i-- {
			if v := &w.Versions[i]; v.Earlier == nil && v.Renumbered() && v.Number > n && v != all[0] {
				found = i
			}
		}
		if found < 0 {
			break
		}
		v := &w.Versions[found]
		if !v.Renumbered() {
			existing = min(existing, found)
		}
		all = slices.Insert(all, 0, v)
	}
	return all
}

// indexOfRollout returns the index of the last rollout of v that can have begun by a time, or 0.
func indexOfRollout(all []*Version, v *Version, start time.Time) (index int) {
	for i := 0; i < len(all) && !all[i].Created.After(start); i++ {
		if all[i] != v {
			continue
		}
		if index = i; !start.After(v.Created) {
			break
		}
	}
	return index
}

// failedThroughout reports whether a version has crashed from its first minutes, and had not
// recovered by a time. Plain exits, and groups other than g, count only with a loop in each pod.
func (t *Timeline) failedThroughout(v *Version, until time.Time, g *v1alpha1.CrashGroup) bool {
	until = duration.Earlier(until, cmp.Or(v.Stopped, until))
	for _, other := range t.groups {
		for _, c := range other.Status.Versions {
			isLoop := c.Count >= LoopFailures*int64(max(t.Pods, 1))
			counts := isLoop || other.Name == g.Name && crash.GroupExitKind(g) != v1alpha1.ErrorExit
			fromStart := c.FirstTime.Sub(v.Created) <= StartPeriod && c.FirstTime.Time.Before(until)
			recovered := until.Sub(c.LastTime.Time) > min(c.LastTime.Sub(v.Created)+time.Minute, crash.LoopEndsAfter)
			if c.Revision == v.Revision && counts && fromStart && !recovered {
				return true
			}
		}
	}
	return false
}

// wasStuck reports whether an earlier version still had the pods when the rollout after all[i]
// began, for example because the image of all[i] does not exist.
func (w *Workload) wasStuck(all []*Version, i int, next time.Time) bool {
	// The controller removes pods that are not ready as soon as the next rollout begins.
	removedAtOnce := !all[i].Stopped.IsZero() && all[i].Stopped.Sub(next).Abs() <= time.Second
	return slices.ContainsFunc(all[:i], func(o *Version) bool {
		if slices.Contains(all[i:], o) { // its return has erased the end of its pods
			return removedAtOnce && o != all[i]
		}
		return o.Available || o.Stopped.After(next) || o.Revision == w.Stable
	})
}

// HasCrashOf reports whether a group has a crash of the version.
func (v *Version) HasCrashOf(g *v1alpha1.CrashGroup) bool {
	return slices.ContainsFunc(g.Status.Versions, func(c v1alpha1.CrashVersion) bool { return c.Revision == v.Revision })
}
