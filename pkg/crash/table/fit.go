// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"regexp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/util/safetext"
)

const (
	padding  = 3  // kubectl puts it between columns
	shortest = 12 // of an error or a location that is cut
)

// optionalColumns can be omitted, the least important one first. A column stays if it leaves enough
// characters for the error and the location, so that one very long row does not remove them all.
var optionalColumns = []struct {
	name   string
	enough int
}{{"First", 120}, {"Last", 100}, {"State", 70}, {"History", 60}}

// ExcessColumns returns the names of the columns that a table of CrashGroupColumns should omit, so
// that its lines without the wide columns have at most width characters.
func ExcessColumns(t *metav1.Table, width int) (omitted []string) {
	needed := columnWidth(t, "Error") + columnWidth(t, "Crashed In")
	for _, c := range optionalColumns {
		if spaceForCause(t, width, omitted) < min(needed, c.enough) {
			omitted = append(omitted, c.name)
		}
	}
	return omitted
}

// FitGroups hides the omitted columns of a table of CrashGroupColumns. If its lines still exceed
// width, it shortens errors and locations. Names are never cut, so very long ones exceed the width.
func FitGroups(t *metav1.Table, width int, omitted []string) {
	for _, name := range omitted {
		t.ColumnDefinitions[groupColumn(name)].Priority = Wide
	}
	reason := columnWidth(t, "Error")
	location := columnWidth(t, "Crashed In")
	for excess := reason + location - spaceForCause(t, width, omitted); excess > 0; excess-- {
		if reason > max(shortest, location) {
			reason--
		} else if location > shortest {
			location--
		}
	}
	for _, row := range t.Rows {
		row.Cells[groupColumn("Error")] = shortError(row.Cells[groupColumn("Error")].(string), reason)
		row.Cells[groupColumn("Crashed In")] = shortLocation(row, location)
	}
	distinguishGroups(t, location)
}

// spaceForCause returns the characters that the other columns leave for the error and the location.
func spaceForCause(t *metav1.Table, width int, omitted []string) int {
	width += columnWidth(t, "Error") + columnWidth(t, "Crashed In") + padding
	for _, c := range CrashGroupColumns {
		if c.Priority == Always && !slices.Contains(omitted, c.Name) {
			width -= columnWidth(t, c.Name) + padding
		}
	}
	return width
}

func columnWidth(t *metav1.Table, name string) int {
	width := len(name)
	column := groupColumn(name)
	for _, row := range t.Rows {
		width = max(width, len(row.Cells[column].(string)))
	}
	return width
}

// longHash matches the name of a commit, which is often the tag of an image.
var longHash = regexp.MustCompile(`([0-9a-f]{8})[0-9a-f]{24,}`)

// ShortenHashes cuts the versions in a table of CrashGroupColumns that are names of commits.
func ShortenHashes(t *metav1.Table) {
	history := groupColumn("History")
	for _, row := range t.Rows {
		row.Cells[history] = longHash.ReplaceAllString(row.Cells[history].(string), "$1...")
	}
}

// qualifier matches the package before the name of a type.
var qualifier = regexp.MustCompile(`^(\w+\.)+`)

// shortError omits the package of a long type, and then the end of the error.
func shortError(err string, width int) string {
	if len(err) > width {
		err = qualifier.ReplaceAllString(err, "")
	}
	return safetext.Line(err, width)
}

// shortLocation reduces the long location of a row to its function, and then omits the beginning of
// that, which is its namespace. Other locations lose their end.
func shortLocation(row metav1.TableRow, width int) string {
	location := row.Cells[groupColumn("Crashed In")].(string)
	if len(location) <= width {
		return location
	}
	own := crash.WithoutLibraryCall(row.Object.Object.(group).Status.Frames)
	if len(own) == 0 || own[0].Function == "" || crash.LacksStack(own) {
		return safetext.Line(location, width)
	}
	return safetext.Tail(own[0].Function, width)
}
