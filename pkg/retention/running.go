// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"
)

// runningCluster is a cluster in which gc has used the bucket within RemovalDelay.
type runningCluster struct {
	uid     string
	lastRun time.Time
	// policy contains the limits of that run, including the earlier ones that still apply.
	policy Policy
	// missing is the Cluster.Missing that it has saved.
	missing map[string]time.Time
}

// OtherClusters returns the UIDs of the other clusters in which gc has saved its state or a hold
// within RemovalDelay. p is the configured policy, and inv the result of Scan.
func (s *State) OtherClusters(ctx context.Context, p Policy, inv *Inventory, now time.Time) ([]string, error) {
	running, err := s.readClusters(ctx, p, inv, now)
	uids := clusterUIDs(running)
	for uid, placed := range inv.Holds.placed {
		if uid != s.cluster && uid != noCluster && (p.AgesUnknown || now.Sub(placed) < RemovalDelay) {
			uids = append(uids, uid)
		}
	}
	return uids, err
}

func clusterUIDs(running []runningCluster) (uids []string) {
	for _, c := range running {
		uids = append(uids, c.uid)
	}
	return uids
}

// readClusters returns the running clusters except that of s, sorted by UID. A run that does not
// know its cluster is none of them. p is the configured policy, and inv the result of Scan.
//
// If s has no limits or no cluster, readClusters copies the limits of the last run of any gc into
// it. That protects the dumps in a rebuilt cluster, and in a run without access to kube-apiserver.
// It also does so if only runs without a cluster have used the bucket lately: without
// --gone-namespace-grace, 0.11.0 saved its limits as such a run.
func (s *State) readClusters(
	ctx context.Context, p Policy, inv *Inventory, now time.Time,
) (running []runningCluster, _ error) {
	inherits := !s.hasLimits() || s.cluster == ""
	oldest := s.Ages.LastRun.Add(-RemovalDelay) // earlier states belong to clusters that had stopped
	if oldest.After(now.Add(-RemovalDelay)) {
		oldest = now.Add(-RemovalDelay)
	}
	for _, uid := range slices.Sorted(maps.Keys(inv.states)) {
		if uid == s.cluster || inv.states[uid].Before(oldest) {
			continue
		}
		other, err := LoadState(ctx, s.bucket, uid)
		if err := inv.CheckState(ctx, uid, err, now); err != nil {
			return nil, err
		}
		hasReplaced := uid == "" && now.Sub(s.Ages.LastRun) >= RemovalDelay
		if (inherits || hasReplaced) && other.Ages.LastRun.After(s.Ages.LastRun) {
			s.Applied = other.Applied
			s.Lowered = other.Lowered
		}
		if uid != "" && other.hasLimits() {
			limits := other.Lowered.waiting(p, now).apply(other.lastPolicy(p))
			running = append(running, runningCluster{uid, other.Ages.LastRun, limits, other.MissingNamespaces})
		}
	}
	if p.AgesUnknown {
		now = s.Ages.LastRun // the last time that is known to be right
	}
	return slices.DeleteFunc(running, func(c runningCluster) bool { return now.Sub(c.lastRun) >= RemovalDelay }), nil
}

// CheckState returns nil if a run can continue after LoadState has returned err for a cluster. A
// run without the state would remove what its limits keep. So it continues only if the store
// refuses a state that does not exist, or that has not been written for RemovalDelay.
func (inv *Inventory) CheckState(ctx context.Context, clusterUID string, err error, now time.Time) error {
	if err == nil || !isRefusal(ctx, err) {
		return err
	}
	if now.Sub(inv.states[clusterUID]) < RemovalDelay {
		return fmt.Errorf("%w; allow gc to read %s, or delete that object", err, StateKey(clusterUID))
	}
	return nil
}
