// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import "time"

// AllStoredFor is the time after their upload for which gc keeps all records of a series. It must
// exceed history.Overlap.
const AllStoredFor = 3 * time.Hour

// Series identifies crash records that repeat each other, so that some of them can stand for all.
// The zero value means that no other record can replace a record.
type Series struct {
	Name string
	// Newest is the ID of the crash that the group refers to, if there is a group.
	Newest string
	// ByPod is true if the check of a rollout can need a record of each pod.
	ByPod bool
}

// SeriesOf returns the series of the group that counts a crash, or the zero value.
func (s *Set) SeriesOf(id string) Series {
	c := s.crashes.find(id)
	if c == nil {
		return Series{}
	}
	return Series{Name: c.Name, Newest: idOf(c.Status.NewestCrash), ByPod: c.mayHaveRevisions()}
}

func (c *counter) mayHaveRevisions() bool {
	for _, v := range c.versions {
		if v.Revision != "" {
			return true
		}
	}
	return c.Name == mergedName // has no versions
}
