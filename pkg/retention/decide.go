// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"maps"
	"slices"
	"time"
)

// Mode says how a run treats the limits of earlier runs.
type Mode struct {
	// Confirmation ends the waits of lowered limits, if it has a code. In a run without a cluster,
	// it also ends the limits of clusters.
	Confirmation Confirmation
	// NoWait lets lowered limits apply at once.
	NoWait bool
	// DryRun confirms nothing, but uses the limits that would apply after a confirmation.
	DryRun bool
}

// Decision says which limits apply in a run, and why they differ from the configured ones.
type Decision struct {
	Policy Policy
	Trust  Trust
	// OtherClusters contains the UIDs of the other running clusters.
	OtherClusters []string
	// Lowered contains the configured limits that wait, and Overruled those that are higher in
	// another running cluster. Both omit held names, and the names of tenants that have left.
	Lowered, Overruled []Difference
	// Confirmable contains all differences that a confirmation ends, or has ended in this run.
	Confirmable []Difference
	// Code confirms them and a large removal; see Confirmation.
	Code string
}

// Decide returns the limits and holds of a run. A limit still applies if any gc has used it within
// RemovalDelay. A name is held if the configured policy or the bucket says so.
//
// Decide does not change the bucket. It updates s for later runs, unless the time is unknown; the
// caller saves it. It returns ErrWrongCode if the mode has a code for other limits. inv must be the
// result of Scan. cluster is nil if it is unknown. Otherwise, call its ReadOrigins first; Decide
// adds the deletions that other clusters have saved.
func (s *State) Decide(
	ctx context.Context, configured Policy, inv *Inventory, cluster *Cluster, mode Mode, now time.Time,
) (*Decision, error) {
	running, err := s.readClusters(ctx, configured, inv, now)
	if err != nil {
		return nil, err
	}
	d := &Decision{OtherClusters: clusterUIDs(running)}
	if cluster != nil {
		cluster.missingElsewhere = map[string]time.Time{}
		for _, c := range running {
			maps.Copy(cluster.missingElsewhere, c.missing)
		}
	}
	configured.Holds = inv.Holds.with(configured.Holds)

	var earlier lowered
	if !mode.NoWait {
		earlier = s.lower(configured, inv, now)
	}
	d.Lowered = earlier.differences(configured)
	for _, c := range running {
		d.Overruled = append(d.Overruled, c.differences(configured)...)
	}
	d.Confirmable = slices.Clone(d.Lowered)
	if cluster == nil { // one of them can be the cluster of this run
		d.Confirmable = append(d.Confirmable, d.Overruled...)
	}
	if d.Code, err = mode.Confirmation.check(s.limitsSubject(configured, slices.Concat(d.Lowered, d.Overruled))); err != nil {
		return nil, err
	}

	confirmed := mode.Confirmation.Code != "" && !mode.DryRun
	if confirmed {
		earlier, d.Lowered = nil, nil
		if cluster == nil {
			d.Overruled = nil
		}
	}
	d.Policy = configured
	if !mode.DryRun {
		d.Policy = earlier.apply(configured)
	}
	if obeysClusters := cluster != nil || !confirmed && !mode.DryRun; obeysClusters {
		for _, c := range running {
			d.Policy = d.Policy.atLeast(c.policy)
		}
	}
	hasLeft := cluster.hasLeft(inv)
	isHarmless := func(diff Difference) bool { return configured.Holds[diff.Namespace] || hasLeft(diff.Namespace) }
	d.Lowered, d.Overruled = slices.DeleteFunc(d.Lowered, isHarmless), slices.DeleteFunc(d.Overruled, isHarmless)

	if !configured.AgesUnknown {
		applied := newApplied(configured, now)
		applied.continueTrust(s.Applied, len(d.Overruled) == 0)
		s.Applied, s.Lowered = applied, earlier
		d.Trust = applied.trust()
	}
	return d, nil
}

// limitsSubject returns what the code of a prune confirms: the configured limits, the held names,
// and the higher limits that apply in their place. An ordinary run does not change it.
func (s *State) limitsSubject(configured Policy, higher []Difference) subject {
	agesUnknown := configured.AgesUnknown
	configured.AgesUnknown = false
	for i := range higher {
		higher[i].Until, higher[i].LastRun = time.Time{}, time.Time{}
	}
	return subject{Operation: "prune", ClusterUID: s.cluster, Content: []any{configured, higher}, AgesUnknown: agesUnknown}
}
