// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/util/safetext"
)

// The functions in this file adapt a table of PodCrashColumns or CrashGroupColumns to a terminal.
// The cause of a row is its error and its location.

const (
	padding    = 3  // kubectl puts it between columns
	shortest   = 12 // of an error or a location that is cut
	usualError = 32 // an error keeps this length while the location can be cut
	leastCause = usualError + shortest
)

// optionalColumns can be omitted, the least important one first. A column stays if it leaves enough
// characters for the cause, so that one very long row does not remove them all.
var optionalColumns = []struct {
	name   string
	enough int
}{
	{"First", 120}, {"Executable", 100}, {"History", 45},
	{"Name", leastCause}, {"Crashed In", leastCause}, {"Count", 2 * shortest},
}

// Index returns the position of a column, or -1.
func Index(t *metav1.Table, name string) int {
	return slices.IndexFunc(t.ColumnDefinitions, func(c metav1.TableColumnDefinition) bool { return c.Name == name })
}

// Hide hides columns. The column Pod replaces the names of crashes.
func Hide(t *metav1.Table, names ...string) {
	for _, name := range names {
		t.ColumnDefinitions[Index(t, name)].Priority = Wide
		if name == "Name" {
			t.ColumnDefinitions[Index(t, "Pod")].Priority = Always
		}
	}
}

// HideEmpty hides the optional columns that have no value in any row.
func HideEmpty(t *metav1.Table) {
	for _, c := range optionalColumns {
		i := Index(t, c.name)
		if i >= 0 && !slices.ContainsFunc(t.Rows, func(row metav1.TableRow) bool { return row.Cells[i] != None }) {
			Hide(t, c.name)
		}
	}
}

// HideExcess hides the columns for which lines of width characters have no space, and returns their
// names. The error, the time of the last crash, and the state of a group or a core always stay.
func HideExcess(t *metav1.Table, width int) (hidden []string) {
	for _, c := range optionalColumns {
		reason := shownWidth(t, "Error")
		location := shownWidth(t, "Crashed In")
		if c.enough <= leastCause { // these columns are worth more than a whole location
			location = min(location, shortest)
		}
		irreplaceable := c.name == "Name" && Index(t, "Pod") < 0
		if shownWidth(t, c.name) > 0 && !irreplaceable && spaceForCause(t, width) < min(reason+location, c.enough) {
			Hide(t, c.name)
			hidden = append(hidden, c.name)
		}
	}
	return hidden
}

// ShortenCauses cuts errors and locations until the lines have at most width characters. Names are
// never cut, so very long ones exceed the width.
func ShortenCauses(t *metav1.Table, width int) {
	reason := shownWidth(t, "Error")
	location := shownWidth(t, "Crashed In")
	for excess := reason + location - spaceForCause(t, width); excess > 0; excess-- {
		if location > shortest && reason <= max(usualError, location) {
			location--
		} else if reason > shortest {
			reason--
		}
	}
	location = max(location, shortest)
	for _, row := range t.Rows {
		row.Cells[Index(t, "Error")] = shortError(row.Cells[Index(t, "Error")].(string), reason)
		row.Cells[Index(t, "Crashed In")] = shortLocation(row, Index(t, "Crashed In"), location)
	}
	distinguishGroups(t, location)
}

// spaceForCause returns the characters that the other columns and the padding leave for the cause.
func spaceForCause(t *metav1.Table, width int) int {
	width += shownWidth(t, "Error") + shownWidth(t, "Crashed In") + padding
	for _, c := range t.ColumnDefinitions {
		if c.Priority == Always {
			width -= shownWidth(t, c.Name) + padding
		}
	}
	return width
}

// shownWidth returns the width of a column, or 0 if it is hidden or missing.
func shownWidth(t *metav1.Table, name string) int {
	column := Index(t, name)
	if column < 0 || t.ColumnDefinitions[column].Priority != Always {
		return 0
	}
	width := len(name)
	for _, row := range t.Rows {
		width = max(width, len(row.Cells[column].(string)))
	}
	return width
}

// longHash matches the name of a commit, which is often the tag of an image.
var longHash = regexp.MustCompile(`([0-9a-f]{8})[0-9a-f]{24,}`)

// Abbreviate cuts the versions that are names of commits. If the lines exceed width, it also omits
// that an exit is the reason for a missing core, because the error shows that.
func Abbreviate(t *metav1.Table, width int) {
	history := Index(t, "History")
	core := Index(t, "Core")
	narrow := spaceForCause(t, width) < shownWidth(t, "Error")+shownWidth(t, "Crashed In")
	for _, row := range t.Rows {
		if history >= 0 {
			row.Cells[history] = longHash.ReplaceAllString(row.Cells[history].(string), "$1...")
		}
		if core >= 0 && narrow {
			row.Cells[core] = strings.TrimSuffix(row.Cells[core].(string), ": exited")
		}
	}
}

// qualifier matches the package before the name of a type.
var qualifier = regexp.MustCompile(`^(\w+\.)+`)

// shortError omits the package of a long type, and then the end of the error.
func shortError(err string, width int) string {
	if len(err) > width {
		err = qualifier.ReplaceAllString(err, "")
	}
	return safetext.Short(err, width)
}

// shortLocation reduces the long location of a row to its function, and then omits the beginning of
// that, which is its namespace. Other locations lose their end.
func shortLocation(row metav1.TableRow, column, width int) string {
	location := row.Cells[column].(string)
	if len(location) <= width {
		return location
	}
	var blamed []v1alpha1.CrashFrame
	switch obj := row.Object.Object.(type) {
	case group:
		blamed = obj.Status.Frames
	case podCrash:
		if obj.Status.Summary != nil && !obj.Spec.Process.Snapshot {
			blamed = crash.SummaryCause(obj.Status.Summary)
		}
	}
	own := crash.WithoutLibraryCall(blamed)
	if crash.CausedIn(blamed) == "" || own[0].Function == "" {
		return safetext.Short(location, width)
	}
	return safetext.Tail(own[0].Function, width)
}
