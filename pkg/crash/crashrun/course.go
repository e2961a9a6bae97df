// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrun

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/util/duration"
)

// Course is what the records and the Events show about one run that has ended.
type Course struct {
	End
	// Estimated is true if the start of the run is unknown. The times of End then show only the
	// order of what has happened.
	Estimated bool
	// Exit describes the end. It is nil if a core stands for the end. It has no name if it comes
	// from the status of a pod.
	Exit *v1alpha1.PodCrash
	// Cores has one element for each crash group, sorted by their first crashes.
	Cores []Cores
}

// UnknownCode is End.Code of a Course of which only the kill and the cores are known.
const UnknownCode = -1

// Cores describes the crashes of one group in a run.
type Cores struct {
	// Record contains the first one.
	Record      *v1alpha1.PodCrash
	First, Last time.Time
	// Count is the number of crashes that are known to belong to the run.
	Count int64
}

// CourseOf returns the course of a run. records belong to its container, and exit can be nil.
func CourseOf(end End, exit *v1alpha1.PodCrash, records []v1alpha1.PodCrash) *Course {
	course := &Course{End: end, Exit: exit, Estimated: end.Started.IsZero()}
	if course.Estimated { // each earlier crash would seem to belong to the run
		return course
	}
	var all []Cores
	for i := range records {
		c := &records[i]
		if times := end.crashesOf(c); IsCoreCrash(c) && len(times) > 0 {
			cores := Cores{c, times[0], times[len(times)-1], int64(len(times))}
			if len(times) == len(crashTimes(c)) { // a record has only some of its times
				cores.Count = c.Count()
			}
			all = append(all, cores)
		}
	}
	slices.SortStableFunc(all, func(a, b Cores) int { return a.First.Compare(b.First) })
	for _, cores := range all {
		if same := course.CoresLike(cores.Record); same != nil {
			same.Last = duration.Later(same.Last, cores.Last)
			same.Count += cores.Count
		} else {
			course.Cores = append(course.Cores, cores)
		}
	}
	return course
}

// CoresLike returns the element of Cores with the group of a record, or nil.
func (c *Course) CoresLike(record *v1alpha1.PodCrash) *Cores {
	for i := range c.Cores {
		if crash.GroupSignature(c.Cores[i].Record) == crash.GroupSignature(record) {
			return &c.Cores[i]
		}
	}
	return nil
}

// CrashTime returns the time of the last crash of a record in the run, or zero.
func (c *Course) CrashTime(record *v1alpha1.PodCrash) time.Time {
	if times := c.crashesOf(record); len(times) > 0 {
		return times[len(times)-1]
	}
	return time.Time{}
}

// Killed reports whether the kubelet has stopped the run because it had failed.
func (c *Course) Killed() bool { return c.Kill != "" || c.Stop.Probe != "" }

// HasTwoFailures reports whether the run has several groups of cores, or a core and an exit.
func (c *Course) HasTwoFailures() bool {
	return len(c.Cores) > 1 || len(c.Cores) == 1 && c.Exit != nil
}

// FirstAfter returns the first known crash at a moment or later, and its record. That is nil if
// there is none. Within one second, an exit follows a core.
func FirstAfter(records []v1alpha1.PodCrash, moment time.Time) (at time.Time, first *v1alpha1.PodCrash) {
	for i := range records {
		c := &records[i]
		times := crashTimes(c)
		j, _ := slices.BinarySearchFunc(times, moment, time.Time.Compare)
		if j == len(times) || !c.Spec.Process.HasGroup() {
			continue
		}
		if first == nil || times[j].Before(at) || times[j].Equal(at) && IsCoreCrash(c) {
			at = times[j]
			first = c
		}
	}
	return at, first
}
