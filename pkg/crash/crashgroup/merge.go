// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/util/duration"
)

// counter counts the crashes of a group. Its maps replace the lists of the group.
type counter struct {
	Group
	days     map[string]int64
	versions map[crashversion.ID]*v1alpha1.CrashVersion
	nodes    map[string]*v1alpha1.CrashNode
}

func newCounter() *counter {
	return &counter{
		Hours: map[string]uint32{}, days: map[string]int64{},
		versions: map[crashversion.ID]*v1alpha1.CrashVersion{}, nodes: map[string]*v1alpha1.CrashNode{},
	}
}

// add adds the crashes of a group. The result does not depend on the order.
func (c *counter) add(g *Group) {
	s := &c.Status
	o := &g.Status
	if s.Count == 0 || cmp.Or(o.LastTime.Compare(s.LastTime.Time), strings.Compare(o.NewestCrash, s.NewestCrash)) > 0 {
		c.TypeMeta = g.TypeMeta
		c.ObjectMeta = g.ObjectMeta
		c.Spec = g.Spec
		s.NewestCrash = o.NewestCrash
	}
	if g.Example > c.Example {
		c.Example = g.Example
		s.Text = o.Text
		s.Reason = o.Reason
		s.Details = o.Details
		s.Frames = o.Frames
	}
	// These do not depend on the example, which lacks them after a run of a released gc.
	s.Title = max(s.Title, o.Title)
	s.Ending = max(s.Ending, o.Ending)
	s.ErrorClass = max(s.ErrorClass, o.ErrorClass)
	s.DuringStop = s.DuringStop || o.DuringStop
	if s.Count == 0 {
		s.FirstTime = o.FirstTime
		s.LastTime = o.LastTime
		s.Rule = o.Rule
	}
	s.Rule = max(1, min(s.Rule, o.Rule)) // gc of release 21d51f4 stores no rule
	s.ExitsRecordedSince = earliest(s.ExitsRecordedSince, o.ExitsRecordedSince)
	if s.RepeatsDueTime == nil || s.RepeatsDueTime.Before(o.RepeatsDueTime) {
		s.RepeatsDueTime = o.RepeatsDueTime
	}
	c.Runs = c.Runs || g.Runs
	if len(g.Earlier) > 0 {
		c.Earlier = firstNames(slices.Concat(c.Earlier, g.Earlier))
	}
	extend(&s.FirstTime, &s.LastTime, o.FirstTime, o.LastTime)
	s.Count += o.Count
	if c.Crashes == nil && len(g.Crashes) > 0 {
		c.Crashes = slices.Clip(g.Crashes) // shared until the next call
	} else {
		c.Crashes = append(c.Crashes, g.Crashes...)
	}
	for _, d := range o.Days {
		c.days[d.Date] += d.Count
	}
	for date, hours := range g.Hours {
		c.Hours[date] |= hours
	}
	for _, v := range o.Versions {
		known := c.versions[crashversion.IDOf(&v)]
		if known == nil {
			c.versions[crashversion.IDOf(&v)] = &v
			continue
		}
		known.Count += v.Count
		extend(&known.FirstTime, &known.LastTime, v.FirstTime, v.LastTime)
		if known.StartTime == nil || v.StartTime != nil && v.StartTime.Before(known.StartTime) {
			known.StartTime = v.StartTime
		}
	}
	for _, n := range o.Nodes {
		known := c.nodes[n.Name]
		if known == nil {
			c.nodes[n.Name] = &n
			continue
		}
		known.Count += n.Count
		extend(&known.FirstTime, &known.LastTime, n.FirstTime, n.LastTime)
	}
}

// extend extends a period by another one.
func extend(first, last *metav1.Time, otherFirst, otherLast metav1.Time) {
	first.Time = duration.Earlier(first.Time, otherFirst.Time)
	last.Time = duration.Later(last.Time, otherLast.Time)
}

// group returns the group with lists that are sorted and limited.
func (c *counter) group() *Group {
	g := c.Group
	s := &g.Status
	g.CreationTimestamp = s.FirstTime
	g.Crashes = slices.Clone(c.Crashes) // can be a million; slices.Sorted would allocate five times as much
	slices.Sort(g.Crashes)
	dates := slices.Sorted(maps.Keys(c.days))
	dates = dates[max(0, len(dates)-v1alpha1.MaxGroupDays):]
	g.Hours = make(map[string]uint32, len(dates))
	for _, date := range dates {
		s.Days = append(s.Days, v1alpha1.CrashDay{Date: date, Count: c.days[date]})
		g.Hours[date] = c.Hours[date]
	}
	s.Incidents = incidents(s.Days, g.Hours)
	for _, v := range c.versions {
		s.Versions = append(s.Versions, *v)
	}
	slices.SortFunc(s.Versions, func(a, b v1alpha1.CrashVersion) int {
		return cmp.Or(a.FirstTime.Compare(b.FirstTime.Time),
			crashversion.Compare(crashversion.IDOf(&a), crashversion.IDOf(&b)))
	})
	if more := len(s.Versions) - v1alpha1.MaxGroupVersions; more > 0 {
		s.Versions = slices.Delete(s.Versions, 1, 1+more)
	}
	for _, n := range c.nodes {
		s.Nodes = append(s.Nodes, *n)
	}
	slices.SortFunc(s.Nodes, func(a, b v1alpha1.CrashNode) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Name, b.Name))
	})
	s.Nodes = s.Nodes[:min(len(s.Nodes), v1alpha1.MaxGroupNodes)]
	return &g
}
