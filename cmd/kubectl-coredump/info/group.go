// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/plugin/facts"
	"example.io/coredump/pkg/plugin/pages"
	"example.io/coredump/pkg/plugin/symbols"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/duration"
)

// printGroup prints a crash group in words, or in the format of --output.
func printGroup(ctx context.Context, s *cluster.Session, resolver *symbols.Resolver, t cluster.Target, output *facts.Output) error {
	g, err := s.NamedGroup(ctx, t)
	if err != nil {
		return err
	}
	resolver.Group(ctx, s, g)
	if output.Objects() && !output.Facts {
		g.APIVersion = v1alpha1.SchemeGroupVersion.String()
		g.Kind = "CrashGroup"
		return output.Print(s.App.Out, g)
	}
	limited, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	crashes, err := s.GroupCrashes(limited, g)
	log := s.GroupLog(ctx, crashes)
	if err != nil && len(crashes) == 0 {
		log.Note = "The log is missing, because the crashes cannot be read: " + err.Error()
	}
	if output.Facts {
		f := facts.OfGroup(g, s.App.Now()).WithLog(log)
		f.Facts.Notes = memory.ExplainGroup(crashes).Lines()
		return output.Print(s.App.Out, f)
	}
	cause := s.ChangeCause(ctx, g)
	return s.App.Print(func(w io.Writer) { describer{w, s.App}.group(g, crashes, log, cause) })
}

// group writes what an on-call engineer asks first: what crashes, since when, how often, where, and
// whether it is over.
func (d describer) group(g *v1alpha1.CrashGroup, crashes []v1alpha1.PodCrash, log crashlog.Log, changeCause string) {
	now := d.app.Now()
	s := &g.Status
	ago := func(t metav1.Time) string { return duration.Words(now.Sub(t.Time)) + " ago" }
	d.lines(g.Name, crash.GroupText(g))
	if len(crashes) > 0 {
		d.lines(pages.Advice(&crashes[0])...)
	}
	d.log(log)
	d.symbolsHint(s.Frames)
	fmt.Fprintln(d.w)
	beginning, present := crashgroup.Describe(g, now)
	d.field("Workload", g.Spec.Workload)
	d.field("State", crashgroup.Assess(g, now).Activity())
	d.field("History", beginning)
	d.field("Now", present)
	d.field("New in", cli.Enclose("version ", crashgroup.NewIn(s), ""))
	d.field("Crashes", fmt.Sprint(s.Count))
	d.field("First crash", fmt.Sprintf("%s (%s)", ago(s.FirstTime), s.FirstTime.UTC().Format(time.RFC3339)))
	d.field("Last crash", fmt.Sprintf("%s (%s)", ago(s.LastTime), s.LastTime.UTC().Format(time.RFC3339)))
	d.field("Ended with", cli.Enclose("version ", crashgroup.EndedWith(s), ""))
	var versions, nodes []string
	for _, v := range slices.Backward(s.Versions) {
		versions = append(versions, fmt.Sprintf("%s (%d)", crashgroup.NameOf(s, &v), v.Count))
	}
	for _, n := range s.Nodes {
		nodes = append(nodes, fmt.Sprintf("%s (%d)", n.Name, n.Count))
	}
	d.field("Versions", shorten(versions))
	d.field("Nodes", shorten(nodes))
	d.field("Related", shorten(s.RelatedGroups))
	hasCores := crash.GroupExitKind(g) == ""
	if hasCores {
		d.field("Dumps", fmt.Sprint(s.Dumps))
	}
	d.change(g, changeCause)
	d.explainMemory(memory.ExplainGroup(crashes))
	if len(s.Frames) > 0 && !crash.LacksStack(s.Frames) {
		d.section("Stack of a typical crash")
		d.trace(s.Frames)
	}
	if _, err := storage.ParseName(g.Namespace, s.NewestDump); err == nil { // an invalid name could contain shell commands
		d.section("Newest dump")
		fmt.Fprintf(d.w, "  %s\n\nTo debug it, run kubectl coredump debug %s %s\n", s.NewestDump, s.NewestDump, d.app.Scope(g.Namespace))
		if pages.CanCompare(g) {
			fmt.Fprintf(d.w, "To find what the crashes have in common, run kubectl coredump compare %s%s %s\n", cluster.GroupPrefix, g.Name, d.app.Scope(g.Namespace))
		}
	} else if hasCores {
		fmt.Fprintln(d.w, "\nNo dump can be downloaded.")
	}
	d.commands(g.Namespace, cluster.GroupPrefix+g.Name, log)
}

// shorten joins the first elements of a list.
func shorten(all []string) string {
	const most = 5
	if more := len(all) - most; more > 0 {
		all = append(all[:most:most], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(all, ", ")
}
