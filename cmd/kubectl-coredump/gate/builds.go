// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/symbols"
)

// joinBuilds lets the groups of the current version inherit the past of other groups that have the
// same signature with symbols. Each build of a stripped program has its own groups. addSymbols
// updates a group and returns one of its crashes, or nil if it finds no symbols.
func (c *check) joinBuilds(addSymbols func(*v1alpha1.CrashGroup) *v1alpha1.PodCrash) {
	isCurrent := func(g v1alpha1.CrashGroup) bool {
		return slices.ContainsFunc(g.Status.Versions, func(v v1alpha1.CrashVersion) bool { return !c.isEarlier(v) })
	}
	if !slices.ContainsFunc(c.groups, isCurrent) {
		return
	}
	c.stripped = map[string]bool{}
	keys := make([]v1alpha1.CrashGroupKey, len(c.groups))
	for i := range c.groups {
		g := &c.groups[i]
		c.stripped[g.Name] = !crash.NamesBug(g.Status.Frames)
		keys[i] = symbols.KeyOf(g, addSymbols(g))
		g.Spec.Workload = c.workload.Name // the crashes of the primary of Flagger count as its own
	}
	for i, joined := range symbols.JoinBuilds(c.groups, keys) {
		if isCurrent(c.groups[i]) {
			c.groups[i] = joined
		}
	}
}
