// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace"
)

// muslScript defines the function register.
//
//go:embed musl.py
var muslScript string

// muslPath matches musl in Alpine, and in other distributions. The file of glibc is libc.so.6.
var muslPath = regexp.MustCompile(`/(ld-musl-[^/]*|libc\.so)$`)

// muslOptions returns the options with which gdb unwinds the frames of musl on amd64, or nil if a
// summary has none. musl has no unwind tables, so gdb gets the addresses that the node has found.
// It is for dumps without hints, such as those of release 0.5.0. s can be nil.
func muslOptions(s *v1alpha1.CrashSummary) []string {
	if s == nil || s.Architecture != "amd64" {
		return nil
	}
	var stacks, musl []string // only numbers, because a pod controls the texts of its records
	for _, t := range slices.Concat([]v1alpha1.ThreadStack{{Frames: s.Frames}}, s.Stacks) {
		var stack []string
		for _, f := range t.Frames {
			address, err := strconv.ParseUint(f.Address, 0, 64)
			if err != nil || f.Inlined {
				continue
			}
			stack = append(stack, fmt.Sprint(address))
			if f.Function == stacktrace.SignalFrame { // gdb finds all registers in it
				stacks = append(stacks, list(stack))
				stack = nil
			} else if muslPath.MatchString(f.Module) {
				musl = append(musl, fmt.Sprint(address))
			}
		}
		stacks = append(stacks, list(stack))
	}
	if musl == nil {
		return nil
	}
	return []string{"-iex", python(fmt.Sprintf("%sregister(%s, %s)", muslScript, list(stacks), list(musl)))}
}
