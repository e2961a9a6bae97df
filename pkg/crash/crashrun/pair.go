// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrun

import (
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/util/duration"
)

// Pair contains the records of a run with two failures. The zero value means that there are none.
type Pair struct {
	Core, Exit *v1alpha1.PodCrash
	// CoreLeads is true if the core has the title. The exit is then a kill by the kubelet. The core
	// explains it, unless End.ProbeBefore says that the core is a consequence.
	CoreLeads bool
	// Gap is the time from the crash to the end of the run.
	Gap time.Duration
	// Earlier is true if the records show both failures only for an earlier run. Nodes delay the
	// repeats of each group separately.
	Earlier bool
	// End describes the run. If that is a repeat of Exit, its start and its kill are estimates.
	End End
}

// Lead returns the record with the title of the run, or nil.
func (p Pair) Lead() *v1alpha1.PodCrash {
	if p.CoreLeads {
		return p.Core
	}
	return p.Exit
}

// Other returns the core for an exit, and the exit for a core. It returns nil for the zero value.
func (p Pair) Other(c *v1alpha1.PodCrash) *v1alpha1.PodCrash {
	if c.Spec.Process.Exit != nil {
		return p.Core
	}
	return p.Exit
}

// KillCutCore reports whether the core is truncated, and its dump has ended with the kubelet's
// SIGKILL.
func (p Pair) KillCutCore() bool {
	if !p.CoreLeads || !IsTruncated(p.Core) || p.Exit.Spec.Process.Exit.Code != lastwords.Killed {
		return false
	}
	return SoonAfterDump(endOfDump(&p.Core.Spec.Process, p.End.Finished.Add(-p.Gap)), p.End.Finished)
}

// FindPair returns the last run that has had both a crash of c's group and a second failure. It
// ignores cores that are newer than c. records belong to c's container. If that run is older than
// c, and the second failure has occurred alone since then, the result is zero.
func FindPair(c *v1alpha1.PodCrash, records []v1alpha1.PodCrash) (last Pair) {
	for _, own := range slices.Insert(groupMembers(c, records), 0, c) {
		for i := range records {
			p := pairUntil(own, &records[i], c.LastTime())
			if cmp.Or(p.End.Finished.Compare(last.End.Finished), p.weight()-last.weight()) > 0 {
				last = p
			}
		}
	}
	isLater := func(r *v1alpha1.PodCrash) bool { return r.LastTime().After(last.End.Finished) }
	last.Earlier = last.Core != nil && isLater(c)
	if last.Earlier && slices.ContainsFunc(groupMembers(last.Other(c), records), isLater) {
		return Pair{}
	}
	return last
}

// weight ranks the cores of one run: the cause of the kill, its consequence, any other, and then a
// probable death test.
func (p Pair) weight() int {
	switch {
	case !p.CoreLeads && p.Core != nil && crash.MayBeDeathTest(&p.Core.Spec):
		return -1
	case !p.CoreLeads:
		return 0
	case p.End.ProbeBefore(p.Core) != "":
		return 1
	}
	return 2
}

// groupMembers returns the records that have the group of a crash.
func groupMembers(c *v1alpha1.PodCrash, records []v1alpha1.PodCrash) (members []*v1alpha1.PodCrash) {
	group := crash.GroupSignature(c)
	for i := range records {
		if r := &records[i]; r.Spec.Process.HasGroup() && crash.GroupSignature(r) == group {
			members = append(members, r)
		}
	}
	return members
}

// pairUntil returns the last run that relates two records. It ignores cores after until.
func pairUntil(a, b *v1alpha1.PodCrash, until time.Time) Pair {
	p := Pair{Core: a, Exit: b}
	if a.Spec.Process.Exit != nil {
		p = Pair{Core: b, Exit: a}
	}
	if !IsCoreCrash(p.Core) {
		return Pair{}
	}
	ends := recordedEnds(p.Exit)
	for _, at := range slices.Backward(crashTimes(p.Core)) {
		i, _ := slices.BinarySearchFunc(ends, at, func(e End, at time.Time) int { return e.Finished.Compare(at) })
		if i == len(ends) || at.After(until) {
			continue
		}
		end := ends[i]
		if i == 0 && !end.includesAt(p.Core, at) {
			continue
		}
		// A crash of the first process ends its run, which can lie between two repeats of the exit.
		if process := &p.Core.Spec.Process; i > 0 && process.PID == 1 && !SoonAfterDump(endOfDump(process, at), end.Finished) {
			continue
		}
		join := end.joinInRun(p.Core, at)
		p.CoreLeads = join == OwnRun && end.Kill != ""
		// A node records a setup error soon after a core only if its line has followed that core.
		if join == Beside || p.CoreLeads || !end.SetupError.IsZero() {
			p.Gap = end.Finished.Sub(at)
			p.End = end
			p.End.Started = duration.Earlier(end.Started, at)
			return p
		}
	}
	return Pair{}
}

// recordedEnds returns the ends of a record that can be in a Pair, oldest first. Repeats have only
// a time, so they get the other facts of the first run.
func recordedEnds(c *v1alpha1.PodCrash) (ends []End) {
	exit := c.Spec.Process.Exit
	if exit == nil || exit.StartTime == nil || crash.ExitSignal(exit.Code).Fatal() || crash.KindOf("", c.Status.Summary) == v1alpha1.ErrorOutOfMemory {
		return nil
	}
	for _, at := range crashTimes(c) {
		ends = append(ends, RecordedEnd(c, at))
	}
	return ends
}

// RecordedEnd returns the end of a run from the record of an exit. at is the time of the record, or
// that of a repeat.
func RecordedEnd(c *v1alpha1.PodCrash, at time.Time) End {
	p := &c.Spec.Process
	exit := p.Exit
	e := End{Finished: at, Code: exit.Code, Forced: exit.Ending != "", NeverReady: exit.NeverReady, Stop: StopOf(exit.Probe, at)}
	if exit.StartTime != nil {
		e.Started = at.Add(-p.Time.Sub(exit.StartTime.Time))
	}
	if at.Equal(p.Time.Time) {
		e.ContainerID = c.Spec.ContainerID
	}
	if exit.Ending.ByKubelet() {
		e.Kill = exit.Ending
	} else if lastwords.Class(exit.ErrorClass).IsSetup() {
		e.SetupError = at
	}
	return e
}

// crashTimes returns the known times of the crashes of a record, oldest first.
func crashTimes(c *v1alpha1.PodCrash) []time.Time {
	times := []time.Time{c.Spec.Process.Time.Time, c.LastTime()}
	if r := c.Status.Repeats; r != nil {
		for _, at := range r.Times {
			times = append(times, at.Time)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return slices.CompactFunc(times, time.Time.Equal)
}
