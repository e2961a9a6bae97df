// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package signature

import (
	"cmp"
	"regexp"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
)

// unnamed returns the locations of the calls that identify a bug without the name of its function.
func (r record) unnamed(stack frames.Stack) []string {
	calls := unnamedCalls
	if cause.EndedItself(r.CrashSummary) || r.kind == v1alpha1.ErrorAbort || r.kind == v1alpha1.ErrorTrap {
		calls = maxAbortFrames
	}
	parts := r.locations(stack[:min(len(stack), calls)])
	if own := cause.IndexOwn(stack); own >= calls && stack[0].Is(frames.Installed) { // the caller can have the bug
		parts = append(parts, r.locations(stack[own:own+1])...)
	}
	return parts
}

// locations returns the build and the offset of each call.
func (r record) locations(stack frames.Stack) (parts []string) {
	for _, f := range stack {
		if f.Module != "" { // otherwise, the address can differ in each crash
			parts = append(parts, cmp.Or(f.BuildID, buildID(r.CrashSummary, f.Module), r.imageID, f.Module), f.Offset)
		}
	}
	return parts
}

// buildID returns the build ID of a module, or "" if it is unknown.
func buildID(s *v1alpha1.CrashSummary, module string) string {
	i := slices.IndexFunc(s.Modules, func(m v1alpha1.CrashModule) bool { return m.Path == module })
	if i < 0 {
		return ""
	}
	return s.Modules[i].BuildID
}

// generatedWord matches the words of a path that can differ in each run, as those of mkstemp(3) do.
var generatedWord = regexp.MustCompile(`\w*[\dA-Z]\w*`)

// missingFile returns the build of a program and the mapped file for which the kernel had no page.
// Any instruction that uses the file can be the first one after it was truncated.
func (r record) missingFile() []string {
	return []string{cmp.Or(r.BuildID, r.imageID), generatedWord.ReplaceAllString(r.MappedFile, "")}
}
