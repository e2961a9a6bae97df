// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	_ "embed"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// registersScript keeps gdb from printing stale registers as the variables of Go, and of Rust
// if $coredump_rust is set. It sets $coredump_go to 1 if it has succeeded, or if the program has no
// such variables.
//
//go:embed registers.py
var registersScript string

// goRegistersCheck contains commands of gdb that need no Python.
const goRegistersCheck = `init-if-undefined $coredump_go = 0
if $coredump_go == 0
  echo warning: gdb prints wrong values of Go's variables, unless it has Python and the core is from amd64 or arm64. Use --debugger=delve.\n
end
`

// goOptions returns the options with which gdb prints no wrong values for Go, or else says so. The
// script runs for each core, because a summary has no language if the node could not read the
// program. s can be nil.
func goOptions(s *v1alpha1.CrashSummary, write WriteFunc) ([]string, error) {
	options := []string{"-ex", python(registersScript)}
	if !IsGo(s) {
		return options, nil
	}
	check, err := write("go.gdb", goRegistersCheck)
	return append(options, "-x", check), err
}
