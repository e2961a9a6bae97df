// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"time"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
)

// CrashGroupColumns are the columns of "kubectl get crashgroups" and "kubectl coredump list
// --group".
var CrashGroupColumns = []Column[group]{
	{"Name", "Name of the group.", Always, func(g group) any { return name(g.Name) }},
	{"Workload", "Controller of the pods.", Wide, func(g group) any { return g.Spec.Workload }},
	{"Signal", "Signal that ended the processes.", Wide, func(g group) any { return g.Spec.SignalName }},
	{"Error", "First error of a typical crash.", Always, func(g group) any { return cmp.Or(crash.GroupReason(g), g.Spec.SignalName) }},
	{"Crashed In", "Function that crashed, and its line.", Always, func(g group) any { return crash.GroupCrashedIn(g) }},
	{"Count", "Number of crashes.", Always, func(g group) any { return g.Status.Count }},
	{"First", "Time since the first crash.", Always, func(g group) any { return &g.Status.FirstTime }},
	{"Last", "Time since the last crash.", Always, func(g group) any { return &g.Status.LastTime }},
	{"State", "Recent after a crash in the last 16 minutes or while repeats can wait, or active if its version still has pods; else quiet or ended.", Always,
		func(g group) any { return func(now time.Time) string { return crashgroup.Assess(g, now).Activity() } }},
	{"History", "Whether the group is new, and the version with which it began or ended.", Always,
		func(g group) any { return func(now time.Time) string { return crashgroup.Assess(g, now).Label } }},
	{"Since Version", "First version that crashed.", Wide, sinceVersion},
	{"Newest Dump", "Name of the newest dump that can be downloaded.", Wide, newestDump},
	{"Versions", "Number of versions that crashed.", Wide, func(g group) any { return len(g.Status.Versions) }},
	{"Nodes", "Number of nodes with crashes.", Wide, func(g group) any { return len(g.Status.Nodes) }},
	{"New In", "Version that introduced the bug, if the crashes prove that.", Wide, func(g group) any { return crashgroup.NewIn(&g.Status) }},
	{"Ended With", "Version that repaired the bug, if the crashes prove that.", Wide, func(g group) any { return crashgroup.EndedWith(&g.Status) }},
}

func sinceVersion(g group) any {
	versions := g.Status.Versions
	if len(versions) == 0 {
		return None
	}
	return crashgroup.NameOf(&g.Status, &versions[0])
}

func newestDump(g group) any {
	if g.Status.NewestDump == "" {
		return None
	}
	return name(g.Status.NewestDump)
}
