// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"maps"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Set counts the crashes of a namespace. The zero value is empty. It is not safe for concurrent
// use.
type Set struct {
	groups  map[string]int // indexes of crashes.counters, by name
	crashes index
}

// Contains reports whether the crash is counted.
func (s *Set) Contains(id string) bool { return s.crashes.find(id) != nil }

// WorkloadOf returns the workload of the group that counts a crash, or "" if there is none.
func (s *Set) WorkloadOf(id string) string {
	if c := s.crashes.find(id); c != nil {
		return c.Spec.Workload
	}
	return ""
}

// Add counts a crash and its repeats, unless the set contains its ID. To limit the memory, it calls
// Limit if there are too many groups.
func (s *Set) Add(id string, c *v1alpha1.PodCrash) {
	if s.Contains(id) {
		return
	}
	s.AddGroup(newGroup(id, c))
	if len(s.groups) > 2*MaxGroups {
		limited := Limit(s.Groups(), MaxGroups)
		*s = Set{}
		for _, g := range limited {
			s.AddGroup(g)
		}
	}
}

// AddGroup adds the crashes of a group that Groups has returned. They must not be in the set. The
// group must not change later. Its dumps do not count, because they may have been deleted.
func (s *Set) AddGroup(g *Group) {
	if s.groups == nil {
		s.groups = map[string]int{}
	}
	i, exists := s.groups[g.Name]
	if !exists {
		i = len(s.groups)
		s.groups[g.Name] = i
		s.crashes.counters = append(s.crashes.counters, newCounter())
	}
	s.crashes.counters[i].add(g)
	s.crashes.add(i, len(g.Crashes))
}

// Recall adds the ID of a crash that an earlier state of the set counts, and reports whether it has
// done so. No count changes. The ID must not be in the set. The group of the crash, or the group
// into which Limit has merged it, must cover all crashes of the earlier group. Otherwise the set
// cannot have grown from earlier.
func (s *Set) Recall(earlier *Set, id string) bool {
	was := earlier.crashes.find(id)
	if was == nil {
		return false
	}
	for _, name := range []string{was.Name, mergedName} {
		if i, exists := s.groups[name]; exists && s.crashes.counters[i].covers(was) {
			c := s.crashes.counters[i]
			c.Crashes = append(c.Crashes, id)
			s.crashes.add(i, 1)
			return true
		}
	}
	return false
}

// covers reports whether c has at least the count and the period of another counter.
func (c *counter) covers(other *counter) bool {
	s := &c.Status
	o := &other.Status
	return s.Count >= o.Count && !o.FirstTime.Before(&s.FirstTime) && !s.LastTime.Before(&o.LastTime)
}

// Grow makes space for the IDs of n more crashes.
func (s *Set) Grow(n int) { s.crashes.grow(n) }

// AddDump counts the dump of a crash that is in the set. Call it after Add.
func (s *Set) AddDump(id, name string) {
	c := s.crashes.find(id)
	if c == nil {
		return
	}
	c.Status.Dumps++
	if c.Status.NewestDump == "" || id > idOf(c.Status.NewestDump) {
		c.Status.NewestDump = name
	}
}

// Groups returns the groups, sorted by name. They do not change if more crashes are added.
func (s *Set) Groups() []*Group {
	groups := make([]*Group, 0, len(s.groups))
	for _, name := range slices.Sorted(maps.Keys(s.groups)) {
		groups = append(groups, s.crashes.counters[s.groups[name]].group())
	}
	return groups
}
