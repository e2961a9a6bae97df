// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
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
			total = min(total+v.Count, g.Status.Count) // versions include the crashes of related groups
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

// started returns the start of the rollout by the slowest clock of a node.
func (c *check) started() time.Time {
	started := c.workload.Current.Started
	t := started
	for i := range c.pods {
		if p := &c.pods[i]; !p.CreationTimestamp.Time.Before(started) && p.Status.StartTime != nil && p.Status.StartTime.Time.Before(t) {
			t = p.Status.StartTime.Time
		}
	}
	return t
}

// podAge returns the age of the oldest pod, or else the age of the workload.
func (c *check) podAge() (age time.Duration) {
	for i := range c.pods {
		age = max(age, c.now.Sub(c.pods[i].CreationTimestamp.Time))
	}
	return cmp.Or(age, c.now.Sub(c.workload.Created))
}

// byGroup returns the crashes of the version that can stop it, by the name of their group.
func (c *check) byGroup() map[string][]*v1alpha1.PodCrash {
	groups := map[string][]*v1alpha1.PodCrash{}
	for i := range c.crashes {
		if pc := &c.crashes[i]; c.isCrash(pc) {
			name := crashgroup.Name(pc)
			groups[name] = append(groups[name], pc)
		}
	}
	return groups
}

// recentPods returns the number of pods with a crash of the rollout that counts. One before --since
// counts while its repeats can wait on the node, or if its container still ends that way.
func (c *check) recentPods(crashes []*v1alpha1.PodCrash, started time.Time) int {
	pods := map[string]bool{} // gc keeps a record for each name, not for each UID
	for _, pc := range crashes {
		last := pc.LastTime()
		continues := !last.Before(c.since) || c.repeatsWait(pc) || c.stillEnds(pc)
		if continues && !last.Before(started) {
			pods[pc.Spec.PodName] = true
		}
	}
	return len(pods)
}

// errorsDuringStops returns the number of uncaught errors since a time in pods that were being
// deleted.
func (c *check) errorsDuringStops(since time.Time) (count int) {
	for i := range c.crashes {
		if pc := &c.crashes[i]; pc.Spec.Process.DuringStop() {
			least, _ := crashesSince(pc, since)
			count += int(least)
		}
	}
	return count
}

// repeatsWait reports whether repeats of a crash since --since can wait on the node. The status of
// the pod refutes that if each repeat ends the container, and the container has left its loop.
//
// Repeats wait for 4 minutes after the last crash in a record. If the crash has repeated for over
// an hour, they wait until the next record is due: up to 31 minutes, or 16 if the status shows no
// further crash.
func (c *check) repeatsWait(pc *v1alpha1.PodCrash) bool {
	p := &pc.Spec.Process
	endsContainer := p.Exit != nil || p.PID == 1
	for _, e := range c.ends[pc.Spec.PodName] {
		// The status of a node that has lost its connection can be older than the record.
		isCurrent := e.Container == pc.Spec.ContainerName && !e.Terminated.FinishedAt.Time.Before(pc.LastTime())
		if endsContainer && !killedWorker(p) && isCurrent && !e.since(c.since) && !e.since(c.now.Add(-crash.LoopEndsAfter)) {
			return false
		}
	}
	return pc.RepeatsDue().After(c.now) || crashgroup.RepeatsWait(pc.Status.RepeatsDueTime, c.now)
}

// stillEnds reports whether the container of a crash has ended in that way since --since.
func (c *check) stillEnds(pc *v1alpha1.PodCrash) bool {
	return slices.ContainsFunc(c.ends[pc.Spec.PodName], func(e *end) bool {
		return c.standsFor(pc, e) && e.since(c.since) && e.Terminated.ExitCode == crash.ExitCode(&pc.Spec.Process)
	})
}

// counts reports whether a group with a kind of error can stop a rollout. A plain exit needs a
// crash loop: a pod that exits once while it waits for its database would otherwise stop each
// rollout.
func (c *check) counts(kind v1alpha1.ErrorKind, group string) bool {
	return kind != v1alpha1.ErrorExit || c.exitCodes || len(loopsOf(c.loops, group)) > 0
}

func (c *check) isCrash(pc *v1alpha1.PodCrash) bool {
	p := &pc.Spec.Process
	return p.HasGroup() && !p.DuringStop() && c.counts(crash.KindOf(p.SignalName, pc.Status.Summary), crashgroup.Name(pc))
}
