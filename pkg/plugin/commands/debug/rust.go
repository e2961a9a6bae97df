// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	_ "embed"
	"fmt"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace"
)

// rustScript loads the printers of the Rust that is installed where gdb runs, if there is one.
//
//go:embed rust.py
var rustScript string

// rustOptions returns the options that load the printers of Rust, if the crashing thread has a
// frame of that language. They raise an exception for each anonymous struct of C. They are
// optional, so the command is silent in an image that lacks the library of Python. The options
// also make registersScript read the stacks. s can be nil.
func rustOptions(s *v1alpha1.CrashSummary) []string {
	isRust := func(f v1alpha1.CrashFrame) bool { return f.Language == string(stacktrace.Rust) }
	if s == nil || !slices.ContainsFunc(s.Frames, isRust) {
		return nil
	}
	return []string{"-iex", "set $coredump_rust = 1", "-iex", python(fmt.Sprintf("try: exec(%+q)\nexcept ImportError: pass", rustScript))}
}
