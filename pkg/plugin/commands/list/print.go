// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/printers"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/facts"
	"example.io/coredump/pkg/util/safetext"
)

// print prints crashes in the format of --output.
func (l *lister) print(ctx context.Context, records []cluster.Record) error {
	stored := len(records)
	if l.isTable() || l.output.Facts {
		records = mergeRepeats(records)
	}
	if len(records) < stored && l.inTerminal() {
		l.gaps.Counted = true
	}
	l.addSymbols(ctx, records)
	defer l.resolver.Warn()
	cluster.SortRecords(records, l.sortBy)
	objects := &metav1.List{APIVersion: "v1", Kind: "List", Items: []runtime.RawExtension{}}
	crashes := &v1alpha1.PodCrashList{}
	var names []string
	for _, r := range records {
		objects.Items = append(objects.Items, runtime.RawExtension{Object: r.Object()})
		crashes.Items = append(crashes.Items, *r.PodCrash)
		names = append(names, r.Name)
	}
	switch {
	case l.output.Objects() && l.output.Facts:
		return l.printFacts(records, facts.OfCrash)
	case l.output.Objects():
		return l.output.Print(l.App.Out, objects)
	}
	return printRows(ctx, l, names, crashes, table.PodCrashColumns)
}

// printGroups prints crash groups in the format of --output.
func (l *lister) printGroups(ctx context.Context, groups []v1alpha1.CrashGroup) error {
	switch {
	case l.streamsGroups():
		return l.streamGroups(groups)
	case l.output.Objects() && l.output.Facts:
		return l.printFacts(groups, func(g v1alpha1.CrashGroup) facts.Group { return facts.OfGroup(&g, l.Now()) })
	case l.output.Objects():
		return l.marshal(&v1alpha1.CrashGroupList{Items: append([]v1alpha1.CrashGroup{}, groups...)}, "CrashGroupList")
	case len(groups) == 0 && !l.watch:
		l.printNone(ctx, "crashes")
		return nil
	}
	var names []string
	for _, g := range groups {
		names = append(names, cluster.GroupPrefix+g.Name)
	}
	return printRows(ctx, l, names, &v1alpha1.CrashGroupList{Items: groups}, table.CrashGroupColumns)
}

// printNone says that there is nothing to list, if that is known.
func (l *lister) printNone(ctx context.Context, objects string) {
	if len(l.gaps.Skipped) > 0 {
		return
	}
	where := "in any namespace"
	if l.namespace != "" {
		where = "in namespace " + l.namespace
	}
	matching := ""
	if !l.first.IsZero() || l.filter.Labels+l.filter.Fields != "" || l.onlyNew || l.onlyActive {
		matching = "matching "
	}
	fmt.Fprintf(l.App.ErrOut, "No %s%s %s%s.\n", matching, objects, cli.Enclose("of ", l.target.Name(), " "), where)
	switch {
	case l.target.Name() == "", l.namespace == "":
	case l.IsUnknown(ctx, l.target):
		fmt.Fprintln(l.App.ErrOut, "warning:", l.UnknownNameError(l.target))
	default: // the name or its kind can still be wrong
		fmt.Fprintf(l.App.ErrOut, "To see what has crashed, run kubectl coredump list --group %s\n", l.App.Scope(l.namespace))
	}
}

func (l *lister) marshal(list runtime.Object, kind string) error {
	list.GetObjectKind().SetGroupVersionKind(v1alpha1.SchemeGroupVersion.WithKind(kind))
	return l.output.Print(l.App.Out, list)
}

// printFacts prints the facts of all objects.
func (l *lister) printFacts[T, F any](objects []T, of func(T) F) error {
	list := facts.List[F]{Items: []F{}}
	for _, obj := range objects {
		list.Items = append(list.Items, of(obj))
	}
	return l.output.Print(l.App.Out, list)
}

// printRows prints the names of a list, or a table, as --output selects.
func printRows[T runtime.Object](
	ctx context.Context, l *lister, names []string, list runtime.Object, columns []table.Column[T],
) error {
	if l.output.Format == "name" {
		return l.App.Print(func(w io.Writer) {
			for _, name := range names {
				fmt.Fprintln(w, cli.Line(name))
			}
		})
	}
	rows, err := table.New(list, nil, columns, l.Now())
	if err != nil {
		return err
	}
	if l.output.Format != "wide" {
		switch list := list.(type) {
		case *v1alpha1.CrashGroupList:
			l.markGroups(rows, list.Items)
		case *v1alpha1.PodCrashList:
			l.addCounts(rows, list.Items)
		}
		l.addLogLines(ctx, rows)
		l.fit(rows)
	}
	return l.table.print(rows)
}

// tableWriter prints the rows of a table. Only the first ones have a header.
type tableWriter struct {
	printer printers.ResourcePrinter
	columns cli.TabWriter
}

func newTableWriter(out io.Writer, options printers.PrintOptions) *tableWriter {
	return &tableWriter{
		printer: printers.NewTablePrinter(options),
		columns: printers.GetNewTabWriter(out),
	}
}

func (t *tableWriter) print(rows *metav1.Table) error {
	for _, row := range rows.Rows {
		for i, cell := range row.Cells {
			if text, ok := cell.(string); ok {
				row.Cells[i] = safetext.Restore(text)
			}
		}
	}
	if err := t.printer.PrintObj(rows, t.columns); err != nil {
		return err
	}
	return t.columns.Flush()
}

// logTimeout is longer in tests, which can run on a busy machine.
var logTimeout = cluster.LogLinesTimeout

// addLogLines replaces missing locations by lines of the logs. These can contain secrets, so they
// must not reach a file or another program.
func (l *lister) addLogLines(ctx context.Context, t *metav1.Table) {
	if !l.inTerminal() || l.output.Format != "" || l.output.Facts || l.watch {
		return
	}
	var rows []runtime.Object
	for _, row := range t.Rows {
		rows = append(rows, row.Object.Object)
	}
	if !l.group { // the newest crash is last
		slices.Reverse(rows)
	}
	lines := l.LogLines(ctx, rows, logTimeout)
	for _, row := range t.Rows {
		if line, ok := lines[row.Object.Object]; ok {
			row.Cells[table.Index(t, "Crashed In")] = cli.Line(line)
		}
	}
}

// fit adapts a table to the width of the terminal. A pipe gets all of it. With --watch, later rows
// have the columns of the first ones.
func (l *lister) fit(t *metav1.Table) {
	if !l.inTerminal() || len(t.Rows) == 0 {
		return
	}
	namespaces := 0
	if l.allNamespaces {
		for _, row := range t.Rows {
			namespaces = max(namespaces, len("NAMESPACE   "), len(row.Object.Object.(metav1.Object).GetNamespace()+"   "))
		}
	}
	width := l.App.TerminalWidth(l.App.Out) - namespaces
	if !l.watch { // later rows can have values
		table.HideEmpty(t)
	}
	table.Abbreviate(t, width)
	if l.omittedColumns == nil {
		l.omittedColumns = new(table.HideExcess(t, width))
	}
	table.Hide(t, *l.omittedColumns...)
	if names := strings.ToUpper(strings.Join(*l.omittedColumns, ", ")); names != "" {
		l.noteOnce("columns", "note: the terminal has no space for "+names+"; -o wide shows all")
	}
	table.ShortenCauses(t, width)
}
