// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

const (
	// repeatTime is the time after an upload in which a repetition must not count again.
	repeatTime = 8 * 24 * time.Hour
	// maxPods is the number of pods of a series that keep their newest record.
	maxPods = 1000
)

// markSurplus marks the records that others of their series can replace. These are all except the
// first one, the given number of newest ones, and if necessary the newest one of each pod. Most
// records of a loop have no log, so the newest ones with a log stay too. saved must be a history as
// it is stored.
func (c *Crashes) markSurplus(saved *history.History, newest int) {
	type member struct {
		*CrashRecord
		created int64
	}
	all := map[crashgroup.Series][]member{}
	for i := range c.Records {
		r := &c.Records[i]
		if s := saved.SeriesOf(r.ID()); s.Name != "" {
			all[s] = append(all[s], member{r, r.Created().Unix()})
		}
	}
	for s, members := range all {
		// IDs have another order if the clock of a node was wrong.
		slices.SortStableFunc(members, func(a, b member) int { return cmp.Compare(a.created, b.created) })
		pods := map[[4]byte]bool{}
		logged := map[[4]byte]bool{} // the pods that keep a log
		for i, m := range slices.Backward(members) {
			standsForPod := s.ByPod && len(pods) < maxPods && !pods[m.id.pod]
			if standsForPod {
				pods[m.id.pod] = true
			}
			needed := i == 0 || i >= len(members)-newest || standsForPod || m.ID() == s.Newest
			podLacksLog := pods[m.id.pod] && !logged[m.id.pod]
			if lacksLog := podLacksLog || len(logged) == 0; lacksLog && m.log {
				logged[m.id.pod] = true
				needed = true
			}
			m.surplus = !needed
		}
	}
}

// awaitsRepeat reports whether a record must stay, so that a repeated upload is not counted twice.
// A thinned history forgets the IDs of removed records by the time of the crash. That is too early
// after a late upload, and if the clock of the node was wrong.
func (p *planner) awaitsRepeat(r *CrashRecord) bool {
	delay := r.Stored().Sub(storage.Key{ID: r.ID()}.Time())
	remembered := delay > -history.Overlap && delay < history.ThinnedRememberTime-repeatTime
	return !remembered && p.age(r.Stored()) <= repeatTime
}
