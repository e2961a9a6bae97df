// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package answer

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/triage"
)

// noteOtherGroups adds the result of otherGroups to the explanation of g, or of one of its crashes.
func (r Reader) noteOtherGroups(e *explain.Explanation, g *v1alpha1.CrashGroup, groups []v1alpha1.CrashGroup) {
	switch fact, command := otherGroups(g, groups, e.Timeline, r.Now()); {
	case fact == "":
	case r.LinksGroups:
		e.Extent = append(e.Extent, fact+".")
		e.OtherGroupsOf = explain.Workload{Namespace: g.Namespace, Name: g.Spec.Workload}
	default:
		e.Extent = append(e.Extent, fact+"; "+command+".")
	}
}

// noteLink adds the result of link to the explanation of a group.
func (r Reader) noteLink(e *explain.Explanation, s *triage.State) {
	e.Notes = append(e.Notes, r.link(s)...)
	if c := failingCause(s); c != nil && r.LinksCause {
		e.Cause = explain.Workload{Namespace: c.Namespace, Name: c.Workload}
	}
}

// failingCause returns the cause of a state if the command info can explain it, or else nil.
func failingCause(s *triage.State) *triage.State {
	if c := s.Cause(); c != nil && c.Status == triage.Failing && cluster.IsWorkloadName(c.Workload) {
		return c
	}
	return nil
}
