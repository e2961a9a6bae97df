// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// place returns the function with the bug, and its location in the source code or in the program.
// cause is the result of crash.SummaryCause.
func place(cause []v1alpha1.CrashFrame, program string) (function, location string) {
	own := crash.WithoutLibraryCall(cause)
	if len(own) == 0 {
		return "unknown function in " + cmp.Or(program, "unknown program"), ""
	}
	f := own[0]
	switch {
	case f.Function == "":
		return cmp.Or(crash.CausedIn(own), f.Address), ""
	case f.File != "":
		location = fmt.Sprintf("%s:%d", path.Base(f.File), f.Line)
	}
	if len(own) < len(cause) {
		location = strings.TrimPrefix(location+", in "+cause[0].Function, ", ")
	}
	return f.Function, location
}
