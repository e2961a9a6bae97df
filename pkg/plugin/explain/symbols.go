// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"path"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// symbolsHint says how to get the name of the function with the bug. It returns "" if the name is
// known, or if the code is in no file. cause begins with that function.
func symbolsHint(cause []v1alpha1.CrashFrame) string {
	i := slices.IndexFunc(cause, func(f v1alpha1.CrashFrame) bool { return f.Function == "" })
	if i < 0 || crash.NamesBug(cause) {
		return ""
	}
	f := cause[i]
	if !path.IsAbs(f.Module) || strings.HasPrefix(f.Module, "/memfd:") {
		return ""
	}
	const advice = " Unlike strip, strip -g keeps the names."
	if f.BuildID == "" {
		return path.Base(f.Module) + " is stripped, and has no build ID by which to find its function names." + advice
	}
	return path.Base(f.Module) + " is stripped. For function names, add --symbol-path=FILE|DIR or set DEBUGINFOD_URLS." + advice
}
