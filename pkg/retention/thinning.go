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
	// keptPods is the number of pods of a series that keep their first and their newest record.
	// Different errors share the group of an exit code, so one pod cannot stand for another.
	keptPods = 100
	// rolloutPods is the number of pods that keep their newest record if crashgroup.Series.ByPod is
	// true.
	rolloutPods = 1000
	// keptErrors is the number of records with status.newError that each of keptPods keeps.
	keptErrors = 10
	// keptOutages is the number of outages of a group that keep their first record.
	keptOutages = 5
)

// member is a record of a series.
type member struct {
	*CrashRecord
	created  int64 // Unix time
	newError bool
}

// markSurplus marks the records that others of their series can replace. saved must be a history as
// it is stored.
func (c *Crashes) markSurplus(saved *history.History, newest int) {
	all := map[string][]member{}
	for i := range c.Records {
		r := &c.Records[i]
		id := r.ID()
		if name := saved.SeriesOf(id); name != "" {
			r.surplus = true
			all[name] = append(all[name], member{r, r.created().Unix(), saved.HasNewError(id)})
		}
	}
	for name, members := range all {
		// IDs have another order if the clock of a node was wrong.
		slices.SortStableFunc(members, func(a, b member) int { return cmp.Compare(a.created, b.created) })
		series := saved.Series(name)
		keepForSeries(members, series, newest)
		keepForOutages(members, series.OutagesBegan)
		keepForPods(members, series)
	}
}

// keepForSeries keeps the first record of a series and of each of its versions, the given number of
// newest records, and the newest one with a log. members are sorted by time.
func keepForSeries(members []member, series crashgroup.Series, newest int) {
	began := map[int64]bool{}
	for _, t := range series.VersionsBegan {
		began[t.Unix()] = true
	}
	hasLog := false
	for i, m := range slices.Backward(members) {
		isFirst := i == 0 || began[m.created]
		isNewest := i >= len(members)-newest || m.ID() == series.Newest
		isNewestLog := m.log && !hasLog
		if isFirst || isNewest || isNewestLog {
			m.surplus = false
		}
		hasLog = hasLog || m.log
	}
}

// keepForOutages keeps the first record of each of the last keptOutages. Its log often has the
// cause, and later ones only a consequence. members are sorted by time.
func keepForOutages(members []member, began []time.Time) {
	for _, hour := range began[max(0, len(began)-keptOutages):] {
		if i := slices.IndexFunc(members, func(m member) bool { return m.created >= hour.Unix() }); i >= 0 {
			members[i].surplus = false
		}
	}
}

// keepForPods keeps the newest record and the newest log of each pod that has crashed recently,
// because most records of a loop have no log. The last keptPods also keep their first record, and
// the newest records with a new error. members are sorted by time.
func keepForPods(members []member, series crashgroup.Series) {
	type pod struct {
		rank      int // 0 for the pod that crashed last
		first     member
		hasLog    bool
		newErrors int
	}
	limit := keptPods
	if series.ByPod {
		limit = rolloutPods
	}
	pods := map[[4]byte]*pod{}
	for _, m := range slices.Backward(members) {
		p := pods[m.id.pod]
		if p == nil {
			if len(pods) == limit {
				continue
			}
			p = &pod{rank: len(pods)}
			pods[m.id.pod] = p
			m.surplus = false
		}
		if m.log && !p.hasLog {
			p.hasLog = true
			m.surplus = false
		}
		hasSpace := p.rank < keptPods && p.newErrors < keptErrors
		if m.newError && hasSpace {
			p.newErrors++
			m.surplus = false
		}
		p.first = m
	}
	for _, p := range pods {
		if p.rank < keptPods {
			p.first.surplus = false
		}
	}
}

// awaitsRepeat reports whether a record must stay, so that a repeated upload is not counted twice.
// A thinned history forgets the IDs of removed records by the time of the crash. That is too early
// after a late upload, and if the clock of the node was wrong.
func (p *planner) awaitsRepeat(r *CrashRecord) bool {
	delay := r.lastWrite().Sub(storage.Key{ID: r.ID()}.Time())
	remembered := delay > -history.Overlap && delay < history.ThinnedRememberTime-repeatTime
	return !remembered && p.age(r.lastWrite()) <= repeatTime
}
