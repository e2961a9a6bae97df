// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import "slices"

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

// isActive reports whether a workload fails now with a group, or the group has just crashed in a
// version that is known to have pods.
func (v View) isActive(g assessedGroup) bool {
	if slices.ContainsFunc(v.current.Lines, g.explains) {
		return true
	}
	return g.assessment.ActiveWithPods() && !v.current.recovered(g)
}
