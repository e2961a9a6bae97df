// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"strconv"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// noGroup is the group of a dump that nothing can replace, such as a snapshot, and of a dump with
// an unread record.
const noGroup = 0

// groupOf returns Dump.group for the record of a dump. The heap dumps of one format are one group,
// even though some of their records say snapshot. A truncated dump cannot replace a whole one, so
// these never share a group.
func groupOf(d *v1alpha1.CoreDump) uint64 {
	truncated := strconv.FormatBool(d.Status.Truncated)
	switch kind := d.Spec.DumpKind(); {
	case kind == v1alpha1.KindHeapDump:
		return hashKey(string(d.Spec.Capture.Format) + truncated)
	case kind == v1alpha1.KindFile, !d.Spec.Process.HasGroup():
		return noGroup
	}
	return hashKey(crash.GroupSignature(d.PodCrash()) + truncated)
}

// repeats finds the dumps that lie between the first and the newest dump of their group in their
// workload. Only dumps with a group take memory.
type repeats map[workloadGroup]struct{ first, newest *Dump }

// workloadGroup contains the hashes of a workload and a group.
type workloadGroup struct{ workload, group uint64 }

// add adds a dump of a workload. Add the oldest first.
func (r repeats) add(workload uint64, d *Dump) {
	if d.group == noGroup {
		return
	}
	key := workloadGroup{workload, d.group}
	ends := r[key]
	ends.first, ends.newest = cmp.Or(ends.first, d), d
	r[key] = ends
}

// contains reports whether an added dump is a repeat.
func (r repeats) contains(workload uint64, d *Dump) bool {
	ends, hasGroup := r[workloadGroup{workload, d.group}]
	return hasGroup && d != ends.first && d != ends.newest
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
