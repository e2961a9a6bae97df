// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/duration"
)

const (
	// shortestRate is the shortest time from which a rate of crashes is computed.
	shortestRate = time.Hour
	// freshDelay is the delay of repeats in the first hour of a crash loop.
	freshDelay = 2 * time.Minute
)

// canLackRecords reports whether gc can have removed records of the crashes since a time. Their
// numbers then come from the groups.
func (c *check) canLackRecords(since time.Time) bool {
	return c.now.Sub(since) > crashgroup.AllStoredFor
}

// count sets the numbers of the crashes of the rollout in a group, with its records of the version.
func (c *check) count(found *Crash, g *v1alpha1.CrashGroup, records []*v1alpha1.PodCrash, started time.Time) {
	from := c.from(started)
	var recorded, before, total int64
	for _, pc := range records {
		least, most := crashesSince(pc, from)
		recorded += pc.Count()
		before += pc.Count() - most
		found.Count += least
		found.CountIsMinimum = found.CountIsMinimum || least < most || c.lags(pc)
	}
	found.rated = c.rated(records, started)
	whole := true // total contains no earlier crash
	for _, v := range g.Status.Versions {
		if !c.isEarlier(v) && !v.LastTime.Time.Before(from) {
			total = min(total+v.Count, g.Status.Count) // versions include those of related groups
			whole = whole && !v.FirstTime.Time.Before(from)
		}
	}
	old := c.canLackRecords(from)
	switch {
	case total == 0, found.Count > 0 && !old:
	case whole:
		found.Count = max(found.Count, total)
		found.rated = found.Count
	case old:
		day := from.UTC().Truncate(24 * time.Hour)
		least, _ := c.crashesOfDays(g, day.AddDate(0, 0, 1))
		_, most := c.crashesOfDays(g, day)
		found.Count = max(found.Count, min(least, total), 1)
		found.CountIsMinimum = found.CountIsMinimum || recorded < total
		found.rated = min(most, total-before) // exact unless records are missing
	default: // the group was read after the records
		found.Count = 1
		found.CountIsMinimum = true
	}
	found.CountIsMinimum = found.CountIsMinimum || found.Count == 0
}

// crashesSince returns bounds of the number of crashes in a record since a time. They differ if the
// time is among the repeats that the record only counts.
func crashesSince(pc *v1alpha1.PodCrash, since time.Time) (least, most int64) {
	switch {
	case pc.LastTime().Before(since):
		return 0, 0
	case !pc.Spec.Process.Time.Time.Before(since):
		return pc.Count(), pc.Count()
	}
	r := pc.Status.Repeats
	most = r.Count
	for _, t := range r.Times {
		if t.Time.Before(since) {
			most--
		}
	}
	if allBefore := most == r.Count-int64(len(r.Times)); allBefore {
		return 1, most
	}
	return most, most
}

// crashesOfDays returns bounds of the number of crashes of the version since the start of a day.
func (c *check) crashesOfDays(g *v1alpha1.CrashGroup, day time.Time) (least, most int64) {
	for _, d := range g.Status.Days {
		if d.Date >= day.Format(time.DateOnly) {
			most += d.Count
		}
	}
	least = most
	for _, v := range g.Status.Versions {
		if c.isEarlier(v) && !v.LastTime.Time.Before(day) {
			least -= v.Count
		}
		if c.isEarlier(v) && !v.FirstTime.Time.Before(day) {
			most -= v.Count
		}
	}
	return least, most
}

// lags reports whether the count of a crash loop can lack more than its last minutes.
func (c *check) lags(pc *v1alpha1.PodCrash) bool {
	return pc.RepeatDelay() > freshDelay && c.repeatsWait(pc)
}

// rated returns the number of crashes for their rate. A running crash loop is measured for at least
// shortestRate, until its last record: the time since --since can contain none.
func (c *check) rated(records []*v1alpha1.PodCrash, started time.Time) (count int64) {
	container := func(pc *v1alpha1.PodCrash) string { return pc.Spec.PodName + "/" + pc.Spec.ContainerName }
	loops := map[string]time.Time{} // the time until which the crashes of a container are known
	for _, pc := range records {
		if c.lags(pc) {
			loops[container(pc)] = duration.Later(loops[container(pc)], pc.LastTime())
		}
	}
	for _, pc := range records {
		from := c.from(started)
		if known, lags := loops[container(pc)]; lags || c.stillEnds(pc) {
			from = cmp.Or(known, c.now).Add(-max(c.now.Sub(from), shortestRate))
		}
		_, most := crashesSince(pc, slices.MaxFunc([]time.Time{from, started, c.now.Add(-crashgroup.AllStoredFor)}, time.Time.Compare))
		count += most
	}
	return count
}
