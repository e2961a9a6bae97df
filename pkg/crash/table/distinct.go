// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/safetext"
)

// groupColumn returns the index of a column in CrashGroupColumns.
func groupColumn(name string) int {
	return slices.IndexFunc(CrashGroupColumns, func(c Column[group]) bool { return c.Name == name })
}

// equalRows returns the sets of rows that show the same error and location for several groups of
// one workload. It ignores rows of other objects.
func equalRows(t *metav1.Table) (sets [][]metav1.TableRow) {
	reason := groupColumn("Error")
	location := groupColumn("Crashed In")
	rows := map[[4]any][]metav1.TableRow{}
	for _, row := range t.Rows {
		if g, ok := row.Object.Object.(group); ok {
			key := [4]any{g.Namespace, g.Spec.Workload, row.Cells[reason], row.Cells[location]}
			rows[key] = append(rows[key], row)
		}
	}
	return slices.DeleteFunc(slices.Collect(maps.Values(rows)), func(s []metav1.TableRow) bool { return len(s) == 1 })
}

// distinguishGroups extends the locations of equal rows by what differs between their groups. It
// shortens them to width characters, if that is possible.
func distinguishGroups(t *metav1.Table, width int) {
	location := groupColumn("Crashed In")
	for _, rows := range equalRows(t) {
		for i, mark := range differences(rows, width/2) {
			shown := shortLocation(rows[i], location, max(width/2, width-len(mark)-1))
			rows[i].Cells[location] = strings.TrimSpace(shown + " " + mark)
		}
	}
}

// differences returns the first of the traits that differs in all groups and has at most limit
// characters. If there is none, it returns the ends of their names, which are hashes.
func differences(rows []metav1.TableRow, limit int) []string {
	marks := make([]string, len(rows))
	for n := range v1alpha1.MaxGroupFrames {
		usable := map[string]bool{}
		for i, row := range rows {
			marks[i] = "[" + safetext.Line(trait(row.Object.Object.(group), n), maxTrait) + "]"
			if marks[i] != "[]" && len(marks[i]) <= limit {
				usable[marks[i]] = true
			}
		}
		if len(usable) == len(rows) {
			return marks
		}
	}
	for i, row := range rows {
		name := row.Object.Object.(group).Name
		marks[i] = "[" + safetext.Line(name[max(0, len(name)-hashDigits):], maxTrait) + "]"
	}
	return marks
}

// maxTrait limits a trait, and hashDigits is the part of a name that replaces it.
const maxTrait, hashDigits = 60, 5

// trait returns the program of a group for 0, and else the function of its nth caller, or "".
func trait(g group, n int) string {
	switch {
	case n == 0:
		return g.Spec.Program
	case n < len(g.Status.Frames) && g.Status.Frames[n].Function != "":
		return "from " + g.Status.Frames[n].Function
	}
	return ""
}
