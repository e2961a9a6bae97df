// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"fmt"
	"maps"
	"time"
)

// Mode says how a run treats the limits of earlier runs.
type Mode struct {
	// Force confirms lowered limits, and the end of holds. In a run without a cluster, it also ends
	// the limits of clusters.
	Force bool
	// NoWait lets lowered limits apply at once.
	NoWait bool
	// DryRun confirms nothing, but uses the limits that would apply with Force.
	DryRun bool
}

// Decision says which limits apply in a run, and why they differ from the configured ones.
type Decision struct {
	Policy Policy
	Trust  Trust
	// OtherClusters contains the UIDs of the other running clusters.
	OtherClusters []string
	// Lowered contains the configured limits that wait, and Overruled those that are higher in
	// another running cluster. Both omit the namespaces of tenants that have left.
	Lowered, Overruled []Difference
	Holds              HoldProblems
}

// Difference describes the configured limits of a namespace, or of DefaultLimits, that do not
// apply.
type Difference struct {
	Namespace string
	// Limits contains texts such as "maxAge=3d18h instead of 90d".
	Limits []string
	// Until is the time from which they apply. It is set only in Decision.Lowered.
	Until time.Time
	// ClusterUID and LastRun describe the other cluster. They are set only in Decision.Overruled.
	ClusterUID string
	LastRun    time.Time
}

// MatchesConfiguration reports whether the configured limits and holds apply, and no others that
// matter.
func (d *Decision) MatchesConfiguration() bool {
	return len(d.Lowered)+len(d.Overruled) == 0 && !d.Holds.Exist()
}

// Decide returns the limits and holds of a run. A limit still applies if any gc has used it within
// RemovalDelay, and a hold until its end is confirmed.
//
// Decide writes the changes of holds to the bucket, except in a dry run. It updates s for later
// runs, unless the time is unknown; the caller saves it. inv must be the result of Scan. cluster is
// nil if it is unknown. Otherwise, call its ReadOrigins first; Decide adds the deletions that other
// clusters have saved.
func (s *State) Decide(
	ctx context.Context, configured Policy, inv *Inventory, cluster *Cluster, mode Mode, now time.Time,
) (*Decision, error) {
	running, err := s.readClusters(ctx, configured, inv, now)
	if err != nil {
		return nil, err
	}
	d := &Decision{}
	missing := map[string]time.Time{}
	for _, c := range running {
		d.OtherClusters = append(d.OtherClusters, c.uid)
		maps.Copy(missing, c.missing)
	}
	if cluster != nil {
		cluster.missingElsewhere = missing
	}
	var held map[string]bool
	held, d.Holds = s.updateHolds(ctx, configured.Holds, inv, cluster, mode, d.OtherClusters)
	configured = s.withHolds(configured, held, inv)

	confirmed := mode.Force && !mode.DryRun
	var earlier lowered
	if !confirmed && !mode.NoWait {
		earlier = s.lower(configured, inv, now)
	}
	raised := earlier.apply(configured)
	d.Policy = raised
	if mode.DryRun {
		d.Policy = configured
	}
	hasLeft := cluster.hasLeft(inv)
	for _, diff := range differences(configured, raised, hasLeft) {
		diff.Until = earlier[diff.Namespace].until()
		d.Lowered = append(d.Lowered, diff)
	}
	if confirmed && cluster == nil { // one of them can be the cluster of this run
		running = nil
	}
	for _, c := range running {
		for _, diff := range differences(configured, configured.atLeast(c.policy), hasLeft) {
			diff.ClusterUID, diff.LastRun = c.uid, c.lastRun
			d.Overruled = append(d.Overruled, diff)
		}
		if !mode.DryRun || cluster != nil {
			d.Policy = d.Policy.atLeast(c.policy)
		}
	}
	if !configured.AgesUnknown {
		applied := newApplied(configured, now)
		applied.continueTrust(s.Applied, len(d.Overruled) == 0)
		s.Applied, s.Lowered = applied, earlier
		d.Trust = applied.trust()
	}
	return d, nil
}

// differences compares two policies. For a namespace, it omits what differs as in the default.
func differences(lower, higher Policy, omit func(namespace string) bool) (all []Difference) {
	for _, name := range limitNames(lower, higher) {
		var texts []string
		for _, l := range limitTable {
			values := func(name string) [2]int64 { return [2]int64{l.get(lower.bounds(name)), l.get(higher.bounds(name))} }
			v := values(name)
			if v[0] == v[1] || name != DefaultLimits && v == values(DefaultLimits) {
				continue
			}
			setting := l.field
			if name == DefaultLimits || setting == "" {
				setting = l.flag
			}
			texts = append(texts, fmt.Sprintf("%s=%s instead of %s", setting, l.text(v[0]), l.text(v[1])))
		}
		if len(texts) > 0 && !omit(name) {
			all = append(all, Difference{Namespace: name, Limits: texts})
		}
	}
	return all
}
