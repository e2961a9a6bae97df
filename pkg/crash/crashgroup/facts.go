// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// naming formats the display name of a version. It is bare or crashversion.WithNoun.
type naming func(name string) string

// bare is the naming for tables and for gate, which lack the space for a noun.
func bare(name string) string { return name }

// FirstSeen says when and in which version a group began, for example "first seen 3 minutes ago,
// only in 1.1.0". It contains data of the pods.
func FirstSeen(g *v1alpha1.CrashGroup, now time.Time) string { return firstSeen(g, now, bare) }

// FirstSeenWithNoun is like FirstSeen, but says "version 1.1.0". Both classify the group's frames,
// which is slow, so call them only for the groups that are shown.
func FirstSeenWithNoun(g *v1alpha1.CrashGroup, now time.Time) string {
	return firstSeen(g, now, crashversion.WithNoun)
}

func firstSeen(g *v1alpha1.CrashGroup, now time.Time, name naming) string {
	text := "first seen " + duration.Words(now.Sub(g.Status.FirstTime.Time)) + " ago"
	if only := onlyIn(&g.Status); only != "" {
		return text + ", only in " + name(only)
	}
	if crashed := crashedVersions(&g.Status); len(crashed) > 0 {
		return text + " in " + name(crashed[0])
	}
	return text
}

// NameOf returns the display name of a version that crashed. If UpdateClaims has set none, it
// returns a name that distinguishes the version within the group.
func NameOf(s *v1alpha1.CrashGroupStatus, v *v1alpha1.CrashVersion) string {
	if v.DisplayName != "" {
		return v.DisplayName
	}
	return crashversion.FieldName(v, s.Versions...)
}

// NewIn returns the display name of the version that introduced the bug, or "".
func NewIn(s *v1alpha1.CrashGroupStatus) string { return cmp.Or(s.NewInDisplayName, s.NewIn) }

// EndedWith returns the display name of the version that ended the crashes, or "".
func EndedWith(s *v1alpha1.CrashGroupStatus) string {
	return cmp.Or(s.EndedWithDisplayName, s.EndedWith)
}

// workloadVersion returns what the cluster knows about a version, or nil.
func workloadVersion(s *v1alpha1.CrashGroupStatus, v *v1alpha1.CrashVersion) *v1alpha1.WorkloadVersion {
	if s.Workload == nil {
		return nil
	}
	i := slices.IndexFunc(s.Workload.Versions, func(w v1alpha1.WorkloadVersion) bool { return w.Revision == v.Revision })
	if i < 0 {
		return nil
	}
	return &s.Workload.Versions[i]
}

// crashedVersions returns the names of the versions that crashed, sorted by their first crash.
func crashedVersions(s *v1alpha1.CrashGroupStatus) (names []string) {
	for i := range s.Versions {
		if name := NameOf(s, &s.Versions[i]); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// onlyIn returns the only version that crashed, or "" if that says nothing: the workload has no
// other version, or each build has its own group because the function has no name.
func onlyIn(s *v1alpha1.CrashGroupStatus) string {
	names := crashedVersions(s)
	if len(names) != 1 || !crash.NamesBug(s.Frames) {
		return ""
	}
	if s.Workload == nil || len(s.Workload.Versions) != 1 || s.Workload.Versions[0].DisplayName != names[0] {
		return names[0]
	}
	return ""
}

// runningVersions returns the names of the versions that are known to have pods.
func runningVersions(s *v1alpha1.CrashGroupStatus) (names []string) {
	if s.Workload == nil {
		return nil
	}
	for _, v := range s.Workload.Versions {
		if v.Running && !slices.Contains(names, v.DisplayName) {
			names = append(names, v.DisplayName)
		}
	}
	return names
}

// lacksPods reports whether the versions that crashed are known to have no pods.
func lacksPods(s *v1alpha1.CrashGroupStatus) bool {
	mayRun := func(v v1alpha1.CrashVersion) bool {
		known := workloadVersion(s, &v)
		return v.Revision == "" || known != nil && known.Running
	}
	unknown := s.Workload == nil || len(s.Workload.Versions) == 0 && !s.Workload.Deleted
	return !unknown && len(s.Versions) > 0 && !slices.ContainsFunc(s.Versions, mayRun)
}

// withoutPods returns a text such as "1.1.0 has no pods". lacksPods must be true.
func withoutPods(s *v1alpha1.CrashGroupStatus, name naming) string {
	if names := crashedVersions(s); len(names) > 1 {
		return listed(names, name) + " have no pods"
	}
	return name(NameOf(s, &s.Versions[0])) + " has no pods"
}

// listed joins the names of several versions, or counts them if they are many.
func listed(names []string, name naming) string {
	if len(names) > 2 {
		return words.Count(len(names), "version")
	}
	return name(names[0]) + " and " + name(names[1])
}
