// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"regexp"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// hashed matches the end of the results of Name.
var hashed = regexp.MustCompile(`(^|-)[0-9a-f]{10}$`)

// IsName reports whether a text ends like the results of Name.
func IsName(text string) bool { return hashed.MatchString(text) }

// CanBeName is like IsName, and also true for the group of all crashes that have none of their own.
func CanBeName(text string) bool { return IsName(text) || text == mergedName }

// HasName reports whether this release or an earlier one can give a name to the group of a crash.
// Release 21d51f4 has another rule, and counts each run with a generated name as its own workload.
func HasName(c *v1alpha1.PodCrash, group string) bool {
	if !c.Spec.Process.HasGroup() {
		return false
	}
	run := *c
	run.Spec.WorkloadName = ""
	key := crash.Group(c)
	matches := func(signature string) bool {
		return name(c.Workload(), signature) == group || name(run.Workload(), signature) == group
	}
	return matches(key.Signature) || slices.ContainsFunc(key.EarlierSignatures, matches)
}

// Successor returns the name of the group with the newest crash among those to which an earlier
// rule has given a name, or "". Groups do not contain the names of single runs; see HasName.
func Successor(groups []*Group, earlierName string) string {
	var newest *Group
	for _, g := range groups {
		newer := newest == nil || newest.Status.LastTime.Before(&g.Status.LastTime)
		if newer && slices.Contains(g.Earlier, earlierName) {
			newest = g
		}
	}
	if newest == nil {
		return ""
	}
	return newest.Name
}
