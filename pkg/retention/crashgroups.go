// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// noGroup is the group of a dump if it is not a crash, or if its record has not been read.
const noGroup = 0

// groupOf returns Dump.group for the record of a dump.
func groupOf(d *v1alpha1.CoreDump) uint64 {
	if d.Spec.DumpKind() == v1alpha1.KindFile || !d.Spec.Process.HasGroup() {
		return noGroup
	}
	return hashKey(crash.GroupSignature(d.PodCrash()))
}

// favorGroups sorts the dumps of a container so that those to keep come first: the given number of
// newest ones, the newest dump of each further crash group, and then the others. Each part keeps
// its order. The dumps must be sorted newest first.
func favorGroups(dumps []*Dump, newest int) {
	seen := map[uint64]bool{noGroup: true}
	favored := dumps[:0]
	var others []*Dump
	for i, d := range dumps {
		if i < newest || !seen[d.group] {
			favored = append(favored, d)
		} else {
			others = append(others, d)
		}
		seen[d.group] = true
	}
	copy(dumps[len(favored):], others)
}
