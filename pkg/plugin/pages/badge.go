// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
)

// badges name the states in one or two words.
var badges = [states]string{
	isNew: "new", getsWorse: "getting worse", onOneNode: "one node", continues: "continuing", hasEnded: "ended",
}

// badge returns the name of a state, which is red for an active group.
func badge(s state, active bool) node {
	if active {
		return class("span", "badge active", text(badges[s]))
	}
	return class("span", "badge", text(badges[s]))
}

// isActive reports whether a group has just crashed in a version that is known to have pods.
// Assessment.Active is also true if the pods are unknown.
func (v View) isActive(g assessedGroup) bool {
	return g.assessment.Activity() == "active" && !v.current.recovered(g)
}

// history returns the words that continue the badge of a group, such as "in version 1.2", and when
// the group was first seen. The details are empty if they would add nothing.
func (v View) history(g assessedGroup) (details, firstSeen string) {
	named := withVersionWord(g.CrashGroup)
	firstSeen = crashgroup.FirstSeen(named, v.Now)
	label := cmp.Or(g.label, crashgroup.Assess(named, v.Now).Label)
	details = strings.TrimLeft(strings.TrimPrefix(label, badges[g.state]), ", ")
	if g.Status.NewIn == "" && strings.HasSuffix(firstSeen, details) {
		return "", firstSeen
	}
	return details, firstSeen
}

// withVersionWord returns a copy of a group in which the names of versions begin with "version". A
// tag such as 1 or latest is unclear without that word.
func withVersionWord(g *v1alpha1.CrashGroup) *v1alpha1.CrashGroup {
	prefixed := func(name string) string {
		if name == "" {
			return ""
		}
		return "version " + name
	}
	named := g.DeepCopy()
	s := &named.Status
	s.NewInDisplayName = prefixed(crashgroup.NewIn(s))
	s.EndedWithDisplayName = prefixed(crashgroup.EndedWith(s))
	for i := range s.Versions {
		s.Versions[i].DisplayName = prefixed(crashgroup.NameOf(&g.Status, &g.Status.Versions[i]))
	}
	if s.Workload != nil {
		for i, w := range s.Workload.Versions {
			s.Workload.Versions[i].DisplayName = prefixed(w.DisplayName)
		}
	}
	return named
}
