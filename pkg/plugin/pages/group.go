// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/variables"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// Group returns the page of a crash group. crashes are its newest crashes, and groups all groups in
// the scope, to which it is compared. Both can be empty, and back can be nil.
func (v View) Group(g *v1alpha1.CrashGroup, crashes []v1alpha1.PodCrash, groups []v1alpha1.CrashGroup, back *Rollback) []byte {
	crashes = slices.SortedFunc(slices.Values(crashes), func(a, b v1alpha1.PodCrash) int {
		return b.LastTime().Compare(a.LastTime())
	})
	assessed := v.assess(groups)
	i := slices.IndexFunc(assessed, func(a assessedGroup) bool { return a.Namespace == g.Namespace && a.Name == g.Name })
	if i < 0 {
		assessed = []assessedGroup{v.assessGroup(g)}
		i = 0
	}
	a := assessed[i]
	typical := typicalCrash(crashes)
	versions := versions(g, groups)
	beginning, present := crashgroup.Describe(g, v.Now)

	title, details := groupTitle(g)
	var trace, source, threads, advice, debug node
	if hasStack(g.Status.Frames) {
		trace = stack(nil, g.Status.Frames)
	}
	if len(crashes) > 0 {
		advice = lead(Advice(&crashes[0])...)
	}
	if crash.GroupExitKind(g) == "" {
		debug = v.commands(g.Namespace, g.Status.NewestDump, "No dump can be downloaded.")
	}
	if typical != nil {
		summary := typical.Status.Summary
		title, details = crashTitle(typical)
		trace = stack(crash.SplitStack(summary))
		source = el("p", nil, copyStacks(summary), text(" from "), v.link(CrashPath(typical.Namespace, typical.Name), typical.Spec.PodName))
		if v.Base == "" { // a report has no page of the crash
			threads = otherThreads(summary)
		}
	}
	return v.page(title+" - "+name(g.Spec.Workload),
		class("p", "where", textf("%s in namespace %s", g.Spec.Workload, g.Namespace)), el("h1", nil, text(title)),
		class("p", "lead", text(details+" "), tag(a.state, a.label)), v.lastWords(), advice,
		class("p", "lead", text(join(" ", a.text, beginning))),
		class("p", "lead", text(join(" ", v.extent(g, crashes), present))), versionChange(g, back),
		class("div", "columns", el("div", nil,
			part("Stack of a typical crash", trace, source), explainMemory(memory.ExplainGroup(crashes)),
			part("Debug", debug), v.endOfLog(),
			v.overTime(g, crashes, versions).node(),
			part("Newest crashes", v.newest(crashes)), sample(g, crashes), threads), el("div", nil,
			part("What these crashes have in common", findings(common(g, crashes, groups), crashes), v.comparison(g)),
			part("Versions", v.versionTable(versions)),
			part("Nodes", nodeTable(g.Status.Nodes)))))
}

// typicalCrash returns the newest crash with the most useful stack, or nil.
func typicalCrash(crashes []v1alpha1.PodCrash) (typical *v1alpha1.PodCrash) {
	named := false
	for i := range crashes {
		s := crashes[i].Status.Summary
		if s == nil || !hasStack(s.Frames) {
			continue
		}
		if isNamed := crash.NamesBug(crash.SummaryCause(s)); typical == nil || isNamed && !named {
			typical = &crashes[i]
			named = isNamed
		}
	}
	return typical
}

// extent says how many crashes there are, of how many pods and nodes, and when the last one was.
func (v View) extent(g *v1alpha1.CrashGroup, crashes []v1alpha1.PodCrash) string {
	s := &g.Status
	where := "on " + words.Count(len(s.Nodes), "node")
	if pods := len(podsOf(crashes)); pods > 0 {
		least := ""
		if countOf(crashes) < s.Count {
			least = "at least "
		}
		where = "of " + least + words.Count(pods, "pod") + " " + where
	}
	last := duration.Words(v.Now.Sub(s.LastTime.Time))
	if s.Count == 1 {
		return fmt.Sprintf("1 crash %s, %s ago.", where, last)
	}
	return fmt.Sprintf("%s %s, the last %s ago.", words.Count(s.Count, "crash"), where, last)
}

// countOf returns the number of crashes, including their repeats.
func countOf(crashes []v1alpha1.PodCrash) (n int64) {
	for i := range crashes {
		n += crashes[i].Count()
	}
	return n
}

// sample says if the findings describe only some crashes of a group.
func sample(g *v1alpha1.CrashGroup, crashes []v1alpha1.PodCrash) node {
	known := countOf(crashes)
	if known >= g.Status.Count {
		return nil
	}
	if known == 0 {
		return class("p", "dim", text("The details of these crashes have been deleted."))
	}
	return class("p", "dim", textf("Pods and times are from the newest stored records, with %s of %s.",
		words.Number(known), words.Count(g.Status.Count, "crash")))
}

// findings returns nil if too few pods have crashed, because the crashes of one pod are always
// similar.
func findings(found []finding, crashes []v1alpha1.PodCrash) node {
	switch {
	case len(found) > 0:
		return class("ul", "findings", each(found, func(f finding) node {
			return el("li", nil, el("b", nil, text(f.title)), el("small", nil, text(f.text)))
		}))
	case len(podsOf(crashes)) < minPods:
		return nil
	}
	return class("p", "dim", text("Nothing. Neither a version, a node, a time nor a fault address sets them apart."))
}

// CanCompare reports whether the command compare supports a group: whether it has several dumps,
// and gdb can read the variables of the program.
func CanCompare(g *v1alpha1.CrashGroup) bool {
	unsupported := func(f v1alpha1.CrashFrame) bool { return !variables.Supports(stacktrace.Language(f.Language)) }
	return g.Status.Dumps > 1 && !slices.ContainsFunc(g.Status.Frames, unsupported)
}

// comparison returns the command that finds variables with the same value, if it supports the
// group.
func (v View) comparison(g *v1alpha1.CrashGroup) node {
	if !CanCompare(g) || !storage.ValidPod(g.Name) || !storage.ValidNamespace(g.Namespace) {
		return nil // an invalid name could contain shell commands
	}
	return all(class("p", "dim", text("To compare the variables of the crashes:")), v.pluginCommand("compare group/"+g.Name, g.Namespace))
}
