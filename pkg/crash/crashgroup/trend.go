// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// worseCount and worseFactor are the least number of crashes since yesterday, and their least ratio
// to the crashes of such a time before, that make a group worse.
const worseCount, worseFactor = 10, 3

// Trend compares the crashes since the beginning of yesterday in UTC with the 14 days before.
type Trend struct {
	Recent int64
	// Usual is the number of crashes to expect in that time.
	Usual float64
	Worse bool
}

// TrendOf returns the trend of a group at a time. It ignores the crashes of later days.
func TrendOf(s *v1alpha1.CrashGroupStatus, now time.Time) Trend {
	yesterday := now.UTC().Truncate(day).Add(-day)
	t := Trend{Recent: crashesBetween(s.Days, yesterday, yesterday.Add(2*day))}
	if begin := duration.Later(yesterday.Add(-14*day), s.FirstTime.Truncate(day)); begin.Before(yesterday) {
		earlier := crashesBetween(s.Days, begin, yesterday)
		t.Usual = float64(earlier) * float64(now.Sub(yesterday)) / float64(yesterday.Sub(begin))
		t.Worse = t.Recent >= worseCount && float64(t.Recent) >= worseFactor*t.Usual
	}
	return t
}

// String returns a text such as "40 crashes since yesterday, usually about 5 in that time".
func (t Trend) String() string {
	usual := "fewer than 1"
	if t.Usual >= 1 {
		usual = fmt.Sprintf("about %.0f", t.Usual)
	}
	return fmt.Sprintf("%s since yesterday, usually %s in that time", words.Count(t.Recent, "crash"), usual)
}

// crashesBetween counts the crashes from the day of begin to the day before the day of end.
func crashesBetween(days []v1alpha1.CrashDay, begin, end time.Time) (n int64) {
	first := begin.UTC().Format(time.DateOnly)
	after := end.UTC().Format(time.DateOnly)
	for _, d := range days {
		if first <= d.Date && d.Date < after {
			n += d.Count
		}
	}
	return n
}

// MuchWorse reports whether count crashes in a period that began at a time are much more frequent
// than on the worst day before. It can stop a rollout, so its factor exceeds worseFactor.
func MuchWorse(s *v1alpha1.CrashGroupStatus, count int64, since time.Time, period time.Duration) bool {
	const minimum, factor = 5, 10
	worst := int64(1)
	for _, d := range s.Days {
		if d.Date < since.UTC().Format(time.DateOnly) {
			worst = max(worst, d.Count)
		}
	}
	days := period.Hours() / 24
	return count >= minimum && float64(count)/days >= factor*float64(worst)
}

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
	if err != nil || whyEnded(&past, today, bare) == "" {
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
