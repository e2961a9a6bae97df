// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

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
