// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
)

// BecameWorse reports whether a group became worse on the day of its last crash, in UTC.
func BecameWorse(s *v1alpha1.CrashGroupStatus) bool {
	worse := func(at time.Time) bool { return hasTrend(s, at) && TrendOf(s, at).Worse }
	return worse(s.LastTime.Time) && !worse(s.LastTime.Truncate(day).Add(-time.Second))
}

// hasTrend reports whether a group has days to compare with. Its first day can be short, so it
// needs a second one before yesterday.
func hasTrend(s *v1alpha1.CrashGroupStatus, at time.Time) bool {
	return at.Truncate(day).Sub(s.FirstTime.Time) > 2*day
}

// WorseVersion returns the index of a version that made a group worse while it was too young for
// BecameWorse, or 0. That version has worseCount crashes an hour, and earlier ones less than one.
func WorseVersion(s *v1alpha1.CrashGroupStatus) int {
	var earlier int64
	for i, v := range s.Versions {
		wasRare := earlier > 0 && float64(earlier) < v.FirstTime.Sub(s.FirstTime.Time).Hours()
		frequent := float64(v.Count) >= worseCount*max(1, v.LastTime.Sub(v.FirstTime.Time).Hours())
		if wasRare && frequent && !hasTrend(s, v.FirstTime.Time) {
			return i
		}
		earlier += v.Count
	}
	return 0
}

// QuietBefore returns the time without crashes before the day of the last crash, if that time had
// ended the group. Otherwise it returns 0.
func QuietBefore(s *v1alpha1.CrashGroupStatus) time.Duration {
	if len(s.Days) < 2 {
		return 0
	}
	previous, err := time.Parse(time.DateOnly, s.Days[len(s.Days)-2].Date)
	past := v1alpha1.CrashGroupStatus{FirstTime: s.FirstTime, Incidents: s.Incidents - 1}
	past.LastTime = metav1.NewTime(previous.Add(day))
	today := s.LastTime.Truncate(day)
	if err != nil || whyEnded(&past, today) == "" {
		return 0
	}
	return today.Sub(past.LastTime.Time)
}

// WithVersions returns a copy of a group with the times and the count of some of its versions, at
// least one. The claims of the copy must be updated.
func WithVersions(g *v1alpha1.CrashGroup, versions []v1alpha1.CrashVersion, incidents int64) *v1alpha1.CrashGroup {
	part := g.DeepCopy()
	s := &part.Status
	s.Versions = slices.Clone(versions)
	s.Incidents = max(1, incidents)
	s.FirstTime = versions[0].FirstTime
	s.LastTime = s.FirstTime
	s.RepeatsDueTime = nil
	s.Count = 0
	for _, v := range versions {
		s.Count += v.Count
		s.LastTime.Time = duration.Later(s.LastTime.Time, v.LastTime.Time)
	}
	return part
}
