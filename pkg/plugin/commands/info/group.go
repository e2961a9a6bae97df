// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// group writes the details of a group: what crashes, since when, how often, where, and whether it
// is over.
func (d describer) group(g *v1alpha1.CrashGroup, e *explain.Explanation) {
	now := d.now
	s := &g.Status
	ago := func(t metav1.Time) string { return duration.Words(now.Sub(t.Time)) + " ago" }
	d.lines(g.Name)
	d.why(e)
	fmt.Fprintln(d.w)
	beginning, present := crashgroup.Describe(g, now)
	d.field("Workload", g.Spec.Workload)
	d.field("State", crashgroup.Assess(g, now).Activity())
	d.field("History", beginning)
	d.field("Now", present)
	d.field("New in", crashversion.WithNoun(crashgroup.NewIn(s)))
	d.field("Crashes", fmt.Sprint(s.Count))
	d.field("First crash", fmt.Sprintf("%s (%s)", ago(s.FirstTime), s.FirstTime.UTC().Format(time.RFC3339)))
	d.field("Last crash", fmt.Sprintf("%s (%s)", ago(s.LastTime), s.LastTime.UTC().Format(time.RFC3339)))
	d.field("Ended with", crashversion.WithNoun(crashgroup.EndedWith(s)))
	var versions, nodes []string
	counts := map[string]int64{} // a restart shares the name of its version
	for _, v := range slices.Backward(s.Versions) {
		name := crashgroup.NameOf(s, &v)
		if counts[name] += v.Count; !slices.Contains(versions, name) {
			versions = append(versions, name)
		}
	}
	for i, name := range versions {
		versions[i] = fmt.Sprintf("%s (%d)", name, counts[name])
	}
	for _, n := range s.Nodes {
		nodes = append(nodes, fmt.Sprintf("%s (%d)", n.Name, n.Count))
	}
	d.field("Versions", shorten(versions))
	d.field("Nodes", shorten(nodes))
	d.field("Related", shorten(s.RelatedGroups))
	if crash.GroupExitKind(g) == "" {
		d.field("Dumps", fmt.Sprint(s.Dumps))
	}
	d.field("Newest dump", s.NewestDump)
	d.change(e)
	d.print(memorySection(e.Memory))
	for _, stack := range e.Stacks {
		d.section(stack.Title)
		d.lines(cli.Enclose("  ", stack.Fault, ""))
		d.trace(stack.Frames)
		d.lines(cli.Enclose("  ", stack.Note, ""))
	}
	d.commands(g.Namespace, cluster.GroupPrefix+g.Name, e)
	if s.NewestDump != "" && storage.ValidPod(g.Name) && explain.CanCompare(g) {
		fmt.Fprintf(d.w, "To find what the crashes have in common, run kubectl coredump compare %s%s %s\n", cluster.GroupPrefix, g.Name, d.app.Scope(g.Namespace))
	}
}

// shorten joins the first elements of a list.
func shorten(all []string) string {
	const most = 5
	return strings.Join(words.Some(all, most), ", ")
}
