// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/facts"
)

// groupOrder maps the values of --sort-by to functions that compare two groups. Releases accept pod
// and size, but sort by time.
var groupOrder = map[string]func(a, b v1alpha1.CrashGroup) int{
	"time":  newestFirst,
	"pod":   newestFirst,
	"size":  newestFirst,
	"count": func(a, b v1alpha1.CrashGroup) int { return cmp.Compare(b.Status.Count, a.Status.Count) },
	"name":  func(v1alpha1.CrashGroup, v1alpha1.CrashGroup) int { return 0 },
}

func newestFirst(a, b v1alpha1.CrashGroup) int { return crashgroup.NewestFirst(&a, &b) }

// listGroups executes the command list with --group. With --watch, it prints a group again when it
// changes. It polls, because the state of a group also depends on the time and on its pods.
func (l *lister) listGroups(ctx context.Context) error {
	l.resolver.Connect(l.Session)
	printed := map[string]string{}
	return l.repeat(ctx, func() (listErr, fatal error) {
		groups, err := l.FindGroups(ctx, l.namespace, l.target)
		if err = cmp.Or(err, ctx.Err()); err != nil { // after an interrupt, the claims can be missing
			return err, nil
		}
		groups = slices.DeleteFunc(groups, func(g v1alpha1.CrashGroup) bool {
			name := g.Namespace + "/" + g.Name
			a := crashgroup.Assess(&g, l.Now())
			state := fmt.Sprint(g.Status.Count, a.Activity(), a.Label)
			tooOld := g.Status.LastTime.Time.Before(l.first) && !l.repeatsWait(g.Status.RepeatsDueTime)
			skip := printed[name] == state || tooOld || !l.selects(a)
			printed[name] = state
			return skip
		})
		slices.SortFunc(groups, func(a, b v1alpha1.CrashGroup) int {
			return cmp.Or(groupOrder[l.sortBy](a, b), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
		})
		l.resolver.Groups(ctx, l.Session, groups)
		fatal = l.printGroups(ctx, l.activeFirst(groups))
		l.printTotals(groups)
		l.resolver.Warn()
		return l.reportGaps(), fatal
	})
}

// streamsGroups reports whether each change of a group is printed as an object of its own, as by
// "kubectl get --watch -o json".
func (o *options) streamsGroups() bool { return o.watch && o.group && o.output.Format == "json" }

func (l *lister) streamGroups(groups []v1alpha1.CrashGroup) (err error) {
	for i := 0; i < len(groups) && err == nil; i++ {
		if l.output.Facts {
			err = l.output.Print(l.App.Out, facts.OfGroup(&groups[i], l.Now()))
		} else {
			err = l.marshal(&groups[i], "CrashGroup")
		}
	}
	return err
}

// selects reports whether a group matches --new and --active.
func (o *options) selects(a crashgroup.Assessment) bool {
	if o.onlyNew && a.State != crashgroup.New {
		return false
	}
	return a.Active || !o.onlyActive
}

// activeFirst moves the groups that crash now to the top of a table, beginning with the new ones.
// Other formats keep the order of earlier releases.
func (l *lister) activeFirst(groups []v1alpha1.CrashGroup) []v1alpha1.CrashGroup {
	if l.ownOrder || !l.isTable() {
		return groups
	}
	var urgent, active, others []v1alpha1.CrashGroup
	for _, g := range groups {
		switch a := crashgroup.Assess(&g, l.Now()); {
		case !a.Active:
			others = append(others, g)
		case a.State == crashgroup.New:
			urgent = append(urgent, g)
		default:
			active = append(active, g)
		}
	}
	return slices.Concat(urgent, active, others)
}

// printTotals sums up a table of several namespaces. It writes to standard error, so that scripts
// read only rows.
func (l *lister) printTotals(groups []v1alpha1.CrashGroup) {
	if !l.isTable() || l.watch || l.output.NoHeaders {
		return
	}
	totals := table.Totals{}
	for _, g := range groups {
		totals.Add(&g, crashgroup.Assess(&g, l.Now()), crashgroup.RepeatsWait(g.Status.RepeatsDueTime, l.Now()))
	}
	first, others := totals.MostUrgent()
	if len(first) > 0 {
		fmt.Fprintln(l.App.ErrOut, "\nBy namespace:")
	}
	for _, t := range first {
		fmt.Fprintf(l.App.ErrOut, "  %s: %s\n", cli.Line(t.Namespace), t)
	}
	fmt.Fprint(l.App.ErrOut, cli.Enclose("  ", others, "\n"))
}
