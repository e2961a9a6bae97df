// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashversion"
)

// shortDays is the number of days that a short group covers, including the current one.
const shortDays = 16

// Short returns a small copy of a group for lists of many groups: with the frames that its location
// needs instead of the whole stack, the crashes of the last days, and only the names of the nodes.
// UpdateClaims finds the same versions with short groups.
func Short(g *v1alpha1.CrashGroup, now time.Time) *v1alpha1.CrashGroup {
	short := *g
	s := &short.Status
	s.Frames = slices.Clone(shortStack(s.Frames))
	first := now.UTC().AddDate(0, 0, 1-shortDays).Format(time.DateOnly)
	s.Days = slices.DeleteFunc(slices.Clone(s.Days), func(d v1alpha1.CrashDay) bool { return d.Date < first })
	s.Versions = slices.Clone(s.Versions)
	for i := range s.Versions {
		s.Versions[i].ImageID = crashversion.Digest(s.Versions[i].ImageID)
	}
	s.Nodes = slices.Clone(s.Nodes)
	for i, n := range s.Nodes {
		s.Nodes[i] = v1alpha1.CrashNode{Name: n.Name}
	}
	return &short
}

// shortStack returns the first frames, which are sufficient to find the crash location.
func shortStack(frames []v1alpha1.CrashFrame) []v1alpha1.CrashFrame {
	for n := 1; n < len(frames); n++ {
		if first := frames[:n]; crash.CausedIn(first) == crash.CausedIn(frames) && crash.NamesBug(first) == crash.NamesBug(frames) {
			return first
		}
	}
	return frames
}
