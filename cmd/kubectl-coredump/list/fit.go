// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/table"
)

// fitGroups adapts a table of groups to the width of the terminal. A pipe gets all of it. With
// --watch, later rows have the columns of the first ones.
func (l *lister) fitGroups(rows *metav1.Table, groups []v1alpha1.CrashGroup) {
	if !l.inTerminal() || len(groups) == 0 {
		return
	}
	namespaces := 0
	if l.allNamespaces {
		for _, g := range groups {
			namespaces = max(namespaces, len("NAMESPACE   "), len(g.Namespace+"   "))
		}
	}
	width := l.App.TerminalWidth(l.App.Out) - namespaces
	table.ShortenHashes(rows)
	if l.omittedColumns == nil {
		l.omittedColumns = new(table.ExcessColumns(rows, width))
	}
	if names := strings.ToUpper(strings.Join(*l.omittedColumns, ", ")); names != "" {
		l.noteOnce("columns", "note: the terminal has no space for "+names+"; -o wide shows all")
	}
	table.FitGroups(rows, width, *l.omittedColumns)
}
